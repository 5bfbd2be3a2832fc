// SPDX-License-Identifier: Apache-2.0

package remotehost

import (
	"cmp"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/record"
)

func recordFormat() record.Format[state.HostRecord] {
	return record.Format[state.HostRecord]{Key: "host.json", Version: 1}
}

// ReadRecord decodes the record in an access Secret, which may be nil.
func ReadRecord(access *corev1.Secret) (state.HostRecord, error) {
	return recordFormat().Decode(string(cmp.Or(access, &corev1.Secret{}).Data[recordFormat().Key]))
}

// PlanAccess applies the Secret with which the host is cleaned up if the control plane or the user's kubeconfig is
// deleted before the Cluster. It records the host only if the Cluster owns the objects on it.
func PlanAccess(s *state.State, p *plan.Plan) {
	recorded := state.HostRecord{
		ClusterUID: string(s.Cluster.UID), DeleteVolumes: ptr.Deref(s.ControlPlane.Spec.Storage.Etcd.AutoDeletePVCs, true),
	}
	if s.Host.Access != nil {
		recorded.SecretUID = string(s.Host.Access.UID)
	}
	if s.HostStatus() == state.HostReady {
		recorded.OwnerUID = string(s.Host.Owner.UID)
	}
	secret := &corev1.Secret{
		ObjectMeta: s.Names().Meta(desired.RoleHost, s.Names().Host()), Type: clusterv1.ClusterSecretType,
		Data: map[string][]byte{
			kubeconfig.SecretKey: s.Host.Kubeconfig, recordFormat().Key: []byte(recordFormat().Encode(recorded)),
		},
	}
	secret.Finalizers = []string{contract.DataFinalizer}
	p.AddWithEvent(plan.Required, plan.Because("it is needed to clean up the host cluster"), plan.Apply{Object: secret})
}
