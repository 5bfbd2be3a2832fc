// SPDX-License-Identifier: Apache-2.0

// Package desired builds the user data, the bootstrap data Secret and the init lock from a snapshot. It performs no I/O.
package desired

import (
	"maps"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/bootstrap/internal/userdata"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// UserDataKey is the key of the user data in the bootstrap data Secret.
const UserDataKey = "value"

// DataSecret returns the Secret from which the infrastructure provider reads the user data. It has the config's name, so
// an interrupted reconcile cannot create a second Secret.
func DataSecret(s *state.State, userData []byte) *corev1.Secret {
	labels, annotations := map[string]string{}, map[string]string{}
	for key, value := range s.Install.SecretMetadata.Labels {
		labels[key] = string(value)
	}
	for key, value := range s.Install.SecretMetadata.Annotations {
		annotations[key] = string(value)
	}
	issuance := state.Issuance{SpecHash: s.SpecHash()}
	if s.Token.Value != nil {
		issuance.ID = s.Token.Value.Token.ID
	}
	annotations[state.IssuanceRecord.Key] = state.IssuanceRecord.Encode(issuance)
	maps.Copy(labels, contract.ClusterLabels(s.Cluster.Value.Name))
	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: s.Config.GetNamespace(), Name: s.Config.GetName(), Labels: labels, Annotations: annotations,
		},
		Type: clusterv1.ClusterSecretType,
		Data: map[string][]byte{UserDataKey: userData, "format": []byte(userdata.FormatOf(s.Install.Provisioner))},
	}
}

// InitLock returns the ConfigMap that allows only the config's Machine to create the cluster. The Cluster is a
// non-controller owner, so the lock is moved and deleted with the Cluster but does not block its deletion.
func InitLock(s *state.State) *corev1.ConfigMap {
	cluster := s.Cluster.Value
	return &corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: cluster.Namespace,
			Name:      state.InitLockName(cluster.Name),
			Labels:    contract.ClusterLabels(cluster.Name),
			OwnerReferences: []metav1.OwnerReference{{
				APIVersion: clusterv1.GroupVersion.String(), Kind: clusterv1.ClusterKind, Name: cluster.Name, UID: cluster.UID,
			}},
		},
		Data: map[string]string{
			state.InitLockMachineKey:    s.Owner.Value.GetName(),
			state.InitLockMachineUIDKey: string(s.Owner.Value.GetUID()),
		},
	}
}
