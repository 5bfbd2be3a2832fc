// SPDX-License-Identifier: Apache-2.0

package webhook

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/remotehost"
)

// validateRemoteHost ignores a kubeconfig that cannot be read, because it may be created later. The controller checks it again.
func (c ControlPlane) validateRemoteHost(
	ctx context.Context, controlPlane *controlplanev1.K0smotronControlPlane,
) field.ErrorList {
	ref, path := controlPlane.Spec.RemoteHostCluster.KubeconfigRef, specPath("remoteHostCluster.kubeconfigRef")
	if ref.Namespace != "" && ref.Namespace != controlPlane.Namespace {
		return field.ErrorList{field.Invalid(path.Child("namespace"), ref.Namespace,
			"must be the namespace of the control plane; copy the Secret to "+controlPlane.Namespace+" and remove the field")}
	}
	secret, key := &corev1.Secret{}, client.ObjectKey{Namespace: controlPlane.Namespace, Name: ref.Name}
	if ref.Name == "" || c.live == nil || c.live.Get(ctx, key, secret) != nil || len(secret.Data) == 0 {
		return nil
	}
	if _, err := remotehost.Kubeconfig(ref, secret); err != nil {
		return field.ErrorList{field.Invalid(path.Child("name"), ref.Name, err.Error())}
	}
	return nil
}
