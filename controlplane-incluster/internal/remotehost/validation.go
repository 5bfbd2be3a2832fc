// SPDX-License-Identifier: Apache-2.0

package remotehost

import (
	"cmp"
	"fmt"

	corev1 "k8s.io/api/core/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
)

// Kubeconfig returns the validated kubeconfig from the Secret that ref references. secret is nil if it does not exist.
func Kubeconfig(ref controlplanev1.KubeconfigReference, secret *corev1.Secret) ([]byte, error) {
	key := cmp.Or(ref.Key, kubeconfig.SecretKey)
	if secret == nil {
		return nil, fmt.Errorf("the Secret %s does not exist; create it with the kubeconfig in the key %q", ref.Name, key)
	}
	if len(secret.Data[key]) == 0 {
		return nil, fmt.Errorf("the Secret %s has no key %q; add the kubeconfig, or set key", ref.Name, key)
	}
	if _, err := kubeconfig.Parse(secret.Data[key]); err != nil {
		return nil, fmt.Errorf("the Secret %s is invalid: %w", ref.Name, err)
	}
	return secret.Data[key], nil
}

// Warnings returns the admission warnings for a Service that the manager may be unable to use.
func Warnings(spec controlplanev1.K0smotronControlPlaneSpec) []string {
	hasAddress := spec.ExternalAddress != "" || spec.Ingress.IsSet() || spec.ControlPlaneEndpoint.IsValid()
	switch {
	case !spec.RemoteHostCluster.IsSet() || hasAddress || spec.Service.Type == controlplanev1.ServiceTypeLoadBalancer:
		return nil
	case spec.Service.Type == controlplanev1.ServiceTypeNodePort:
		return []string{"spec.service.type NodePort requires permission to list the Nodes of the host cluster, " +
			"unless spec.externalAddress is set"}
	default:
		return []string{"spec.service.type: the management cluster usually cannot reach a ClusterIP of the host cluster; " +
			"use LoadBalancer, NodePort or spec.ingress"}
	}
}
