// SPDX-License-Identifier: Apache-2.0

package kubeconfig

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/contract"
)

// SecretKey is the key of the kubeconfig in the Secret <cluster>-kubeconfig, as Cluster API reads it.
const SecretKey = "value"

// Secret builds the Secret <cluster>-kubeconfig.
func Secret(cluster client.ObjectKey, kubeconfig []byte) *corev1.Secret {
	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: cluster.Namespace, Name: contract.KubeconfigName(cluster.Name),
			Labels: contract.ClusterLabels(cluster.Name),
		},
		Type: clusterv1.ClusterSecretType,
		Data: map[string][]byte{SecretKey: kubeconfig},
	}
}
