// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
)

// readCopy detects objects that were copied from another namespace. It does not require a Cluster, because backup tools
// restore the Cluster last, and the copied kubeconfig must be deleted before Cluster API connects with it.
func (r *Reconciler) readCopy(ctx context.Context, s *state.State) error {
	names := desired.Names{Namespace: s.ControlPlane.Namespace, Cluster: s.ControlPlane.Labels[clusterv1.ClusterNameLabel]}
	if s.Cluster != nil {
		names = s.Names()
	}
	if names.Cluster == "" {
		return nil
	}
	identitySecret, err := find[corev1.Secret](ctx, named(s, names.Identity()), r.Client)
	if err != nil {
		return err
	}
	cluster := &metav1.ObjectMeta{Namespace: names.Namespace, Name: names.Cluster}
	annotated, stored := identity.Annotated(s.ControlPlane), identity.Stored(identitySecret)
	if !annotated.Describes(cluster) && !stored.Describes(cluster) {
		s.CopyOf = identity.CopyOf(cluster, annotated, stored)
	}
	if s.CopyOf == "" && s.ControlPlane.Initialized() {
		return nil
	}
	secret, err := find[corev1.Secret](ctx, named(s, contract.KubeconfigName(names.Cluster)), r.Client)
	if secret == nil {
		return err
	}
	content, _ := kubeconfig.Parse(secret.Data[kubeconfig.SecretKey]) // An unreadable kubeconfig is replaced later.
	if s.CopyOf != "" || desired.IssuedForOtherCluster(names, content.Client.Cert) {
		s.CopiedKubeconfig = secret
	}
	return nil
}

// detectCopiedChildren covers a copy whose control plane has no identity annotation, for example because it was created
// from Git, and whose children were restored after readCopy or without the identity Secret.
func detectCopiedChildren(s *state.State) {
	copied := func(pod corev1.PodSpec) bool { return s.IsNew() && desired.BoundToOtherNamespace(s.Names(), pod) }
	if !s.IsNew() && !s.Identity.Describes(s.ClusterMeta()) ||
		s.K0s.Revision != nil && copied(s.K0s.Revision.Template.Spec) ||
		s.AnyMember(func(m *state.Member) bool { return m.StatefulSet != nil && copied(m.StatefulSet.Spec.Template.Spec) }) {
		s.CopyOf = cmp.Or(s.CopyOf, identity.UnknownOriginal)
	}
}
