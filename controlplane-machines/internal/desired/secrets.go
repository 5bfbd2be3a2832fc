// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"fmt"
	"net"
	"strconv"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

// JoinSecret returns the Secret with the join information. ca is the PEM-encoded cluster CA certificate. The
// controller URL is a fallback for when no member address is known.
func JoinSecret(p Params, configuration Configuration, ca []byte) (*corev1.Secret, error) {
	endpoint := p.Cluster.Spec.ControlPlaneEndpoint
	secret, err := contract.JoinInfoSecret(client.ObjectKeyFromObject(p.Cluster), contract.JoinInfo{
		WorkerURL:     address(endpoint.Host, int(endpoint.Port)),
		ControllerURL: address(endpoint.Host, k0sconfig.JoinPort(configuration.Document)),
		CA:            ca,
	})
	if err != nil {
		return nil, fmt.Errorf("writing join information: %w", err)
	}
	return secret, nil
}

func address(host string, port int) string {
	return "https://" + net.JoinHostPort(host, strconv.Itoa(port))
}

// KubeconfigMetadata returns an apply patch with spec.kubeconfigSecretMetadata. As with [Metadata], apply it only to
// an existing Secret and with a separate field owner.
func KubeconfigMetadata(p Params) *corev1.Secret {
	metadata := p.ControlPlane.Spec.KubeconfigSecretMetadata
	labels, annotations := map[string]string{}, map[string]string{}
	for key, value := range metadata.Labels {
		labels[key] = string(value)
	}
	for key, value := range metadata.Annotations {
		annotations[key] = string(value)
	}
	return &corev1.Secret{ObjectMeta: metav1.ObjectMeta{
		Namespace: p.Cluster.Namespace, Name: contract.KubeconfigName(p.Cluster.Name),
		Labels: mergeMaps(labels, contract.ClusterLabels(p.Cluster.Name)), Annotations: annotations,
	}}
}
