// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/remote"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/remotehost"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
)

// maxHostReferences limits the number of the user's objects that are copied to a host.
const maxHostReferences = 128

// readHost fills in s.Host for a remote control plane, and redirects the scope to its host. It returns
// [remote.ErrConnecting] if it is too early to know whether the host is reachable.
func (r *scope) readHost(
	ctx context.Context, s *state.State, connect func(content []byte) (*remote.Host, error),
) error {
	if !s.ControlPlane.Spec.RemoteHostCluster.IsSet() || s.CopyOf != "" {
		return nil
	}
	h := &state.Host{}
	s.Host, s.Provider.Env = h, nil // The manager's proxy settings and their credentials are for its own network.
	if err := r.readHostKubeconfig(ctx, s); err != nil || h.Err != nil {
		return err
	}
	host, err := connect(h.Kubeconfig)
	if errors.Is(err, remote.ErrConnecting) {
		return err
	}
	if h.Err = err; err == nil {
		h.Err = readHostOwner(ctx, s, host)
	}
	if h.Err == nil { // Otherwise the conditions report the error.
		r.useHost(host)
	}
	return nil
}

func (r *Reconciler) readHostKubeconfig(ctx context.Context, s *state.State) error {
	h, ref := s.Host, s.ControlPlane.Spec.RemoteHostCluster.KubeconfigRef
	secret, err := find[corev1.Secret](ctx, named(s, ref.Name), r.Live)
	if err != nil {
		return err
	}
	if h.Access, err = findChild[corev1.Secret](ctx, s, s.Names().Host(), r.Client, r.Live); err != nil {
		return err
	}
	if secret == nil && h.Access != nil && (s.Deleting() || s.Cluster.Deleting) {
		secret, ref.Key = h.Access, kubeconfig.SecretKey
	}
	if h.Record, h.Err = remotehost.ReadRecord(h.Access); h.Err == nil {
		h.Kubeconfig, h.Err = remotehost.Kubeconfig(ref, secret)
	}
	if s.Deleting() && s.HasAnnotation(controlplanev1.AbandonHostAnnotation) {
		h.Err = errors.New("the annotation " + controlplanev1.AbandonHostAnnotation + " is set")
	}
	return nil
}

// readWithoutHost reads the objects in the management cluster that an adoption or a deletion needs.
func (r *Reconciler) readWithoutHost(ctx context.Context, s *state.State, capi *clusterAdapter) error {
	if len(s.Host.Kubeconfig) == 0 {
		r.Hosts.Forget(client.ObjectKeyFromObject(s.ControlPlane))
	}
	err := errors.Join(capi.readWorkers(ctx, s), r.readIdentity(ctx, s), r.readCertificates(ctx, s))
	if err == nil && s.Deleting() && s.ControlPlane.Spec.Ingress.IsSet() {
		err = r.readLeases(ctx, s)
	}
	return cmp.Or(err, s.CheckRecords())
}

// readHostOwner trusts the cache only to confirm that the Cluster still owns its objects.
func readHostOwner(ctx context.Context, s *state.State, host *remote.Host) (err error) {
	h, names := s.Host, s.Names()
	readers := []client.Reader{host.Cached, host.Live}
	if s.Deleting() {
		readers = readers[1:]
	}
	for _, reader := range readers {
		h.Owner, err = find[corev1.ConfigMap](ctx, named(s, names.Host()), reader)
		if err != nil || h.ClusterUID() == string(s.Cluster.UID) {
			return err
		}
	}
	// The originals of these Secrets exist if the host is itself the management cluster of a Cluster with this name.
	for _, name := range []string{names.Identity(), names.Host()} {
		switch secret, err := find[corev1.Secret](ctx, named(s, name), host.Live); {
		case err != nil:
			return err
		case secret == nil:
		case remotehost.IsCopy(secret):
			h.Storage = cmp.Or(h.Storage, string(secret.Data[desired.KeyStorage]))
		default:
			h.Conflict = "Secret " + name
		}
	}
	return nil
}

// readHostCopies selects the objects to copy. It uses only data from the management cluster for that, because a host
// could otherwise obtain any Secret in the namespace by adding it to a pod.
func (r *Reconciler) readHostCopies(ctx context.Context, s *state.State) error {
	h := s.Host
	if h == nil {
		return nil
	}
	var children []desired.Reference
	for _, role := range remotehost.MountedRoles() {
		secrets := &corev1.SecretList{}
		if err := listByRole(ctx, r.Client, s, role, secrets); err != nil {
			return err
		}
		for i := range secrets.Items {
			children = append(children, remotehost.ReferenceTo(&secrets.Items[i]))
			h.SourcesErr = cmp.Or(h.SourcesErr, r.addSource(ctx, s, &secrets.Items[i], true))
		}
	}
	for _, reference := range remotehost.References(s) {
		if !slices.Contains(children, reference) && !slices.Contains(h.Referenced, reference) {
			h.Referenced = append(h.Referenced, reference)
		}
	}
	if h.SourcesErr = cmp.Or(h.SourcesErr, r.readReferencedSources(ctx, s)); h.SourcesErr != nil {
		poll(s, maxBackoff)
	}
	return errors.Join(r.listCopies(ctx, s, &corev1.SecretList{}), r.listCopies(ctx, s, &corev1.ConfigMapList{}))
}

// readReferencedSources skips missing objects, which may be optional or exist only on the host.
func (r *Reconciler) readReferencedSources(ctx context.Context, s *state.State) (first error) {
	size := 0
	for i, reference := range s.Host.Referenced {
		source := newReferenced(reference)
		err := r.Live.Get(ctx, named(s, reference.Name), source)
		if size += source.Size(); size > maxContentSize || i >= maxHostReferences {
			return fmt.Errorf("with %s, the pods reference more than %d objects or %d MiB; combine or remove some",
				reference, maxHostReferences, maxContentSize>>20)
		}
		if err == nil {
			err = r.addSource(ctx, s, source, false)
		}
		first = cmp.Or(first, client.IgnoreNotFound(err))
	}
	return first
}

type sizedObject interface {
	client.Object
	Size() int
}

func newReferenced(reference desired.Reference) sizedObject {
	if reference.Kind == desired.KindSecret {
		return &corev1.Secret{}
	}
	return &corev1.ConfigMap{}
}

// addSource never overwrites an object that the host's administrator has created. Pods use it in place of the user's
// object, but it cannot replace a child Secret.
func (r *Reconciler) addSource(ctx context.Context, s *state.State, source client.Object, child bool) error {
	reference := remotehost.ReferenceTo(source)
	if secret, ok := source.(*corev1.Secret); ok && secret.Type == corev1.SecretTypeServiceAccountToken {
		return fmt.Errorf("%s contains a ServiceAccount token of the management cluster; use another Secret", reference)
	}
	existing := newReferenced(reference)
	err := r.host.Cached.Get(ctx, named(s, reference.Name), existing)
	if err != nil {
		err = r.host.Live.Get(ctx, named(s, reference.Name), existing)
	}
	switch {
	case client.IgnoreNotFound(err) != nil:
		return fmt.Errorf("getting %s: %w", reference, err)
	case err != nil || remotehost.IsCopy(existing) && r.hasLocalOwner(ctx, s, existing):
		s.Host.Sources = append(s.Host.Sources, state.HostSource{Object: source, Owners: existing.GetOwnerReferences()})
	case child || remotehost.IsCopy(existing):
		return conditions.NameInUse(reference.Kind, reference.Name)
	}
	return nil
}

// hasLocalOwner is false for a copy that only the clusters of another management cluster use. An owner on the host has
// the same name as its access Secret.
func (r *Reconciler) hasLocalOwner(ctx context.Context, s *state.State, copied client.Object) bool {
	for _, owner := range copied.GetOwnerReferences() {
		if s.Names().IsHostOwner(owner) || r.Client.Get(ctx, named(s, owner.Name), &corev1.Secret{}) == nil {
			return true
		}
	}
	return len(copied.GetOwnerReferences()) == 0
}

func (r *Reconciler) listCopies(ctx context.Context, s *state.State, list client.ObjectList) error {
	err := r.host.Cached.List(ctx, list, client.InNamespace(s.ControlPlane.Namespace),
		client.MatchingLabels{contract.RoleLabel: string(desired.RoleHostCopy)}, client.UnsafeDisableDeepCopy)
	if err != nil {
		return fmt.Errorf("listing copies on the host cluster: %w", err)
	}
	return meta.EachListItem(list, func(item runtime.Object) error {
		if copied, ok := item.(client.Object); ok && slices.ContainsFunc(copied.GetOwnerReferences(), s.Names().IsHostOwner) {
			s.Host.Copies = append(s.Host.Copies, copied)
		}
		return nil
	})
}
