// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/patches"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/remotehost"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
)

// To read the sources of spec.mounts and spec.manifests:
// +kubebuilder:rbac:groups="",resources=configmaps,verbs=get;list;watch

// maxContentSize limits the total size of the Secrets and ConfigMaps that one control plane references, in bytes.
const maxContentSize = 8 << 20

// readSettings validates the patches and reads the objects that the spec references. Admission is not sufficient: the
// spec may predate a change of the manager's flags, and the webhook does not read Secrets.
func (r *Reconciler) readSettings(ctx context.Context, s *state.State) (err error) {
	settings, copies := &s.Settings, &corev1.SecretList{}
	if err := listByRole(ctx, r.Client, s, desired.RoleMount, copies); err != nil {
		return err
	}
	settings.MountCopies = copies.Items
	if settings.ManifestsSecret, err = findChild[corev1.Secret](ctx, s, s.Names().Manifests(), r.Client); err != nil {
		return err
	}
	draft, invalid := desired.NewDraft(s.Names(), s.ControlPlane.Spec)
	if invalid == nil && !s.Provider.AllowUnsafePatches {
		invalid = draft.CheckRestrictions()
	}
	references := desired.References(s.ControlPlane.Spec.ControlPlaneSettings)
	for i := range copies.Items {
		if reference, found := desired.SourceSecret(&copies.Items[i]); found {
			references = append(references, reference)
		}
	}
	if invalid != nil {
		settings.Contents, settings.Err = r.readContents(ctx, s, references), invalid
		return nil //nolint:nilerr // A condition reports the invalid spec.
	}
	settings.Contents = r.readContents(ctx, s, append(references, draft.PatchedSecrets...))
	if settings.Err = draft.CheckSecrets(settings.Contents); settings.Err == nil {
		settings.Draft = draft
		settings.ClaimsErr = readClaims(ctx, r.Live, s)
	}
	return nil
}

// readContents reads from the API server, because caching the users' objects would need an unbounded amount of memory.
func (r *Reconciler) readContents(
	ctx context.Context,
	s *state.State,
	references []desired.Reference,
) desired.Contents {
	contents, size := desired.Contents{}, 0
	for i, reference := range references {
		if slices.Index(references, reference) < i {
			continue
		}
		data, err := r.readContent(ctx, s, reference)
		for key, value := range data {
			size += len(key) + len(value)
		}
		if data != nil && size > maxContentSize {
			data, err = nil, fmt.Errorf("with %s, the referenced Secrets and ConfigMaps exceed %d MiB; move large files to "+
				"a persistentVolumeClaim", reference, maxContentSize>>20)
		}
		if err != nil {
			poll(s, maxBackoff)
		}
		if data != nil || err != nil {
			contents[reference] = desired.Content{Data: data, Err: err}
		}
	}
	return contents
}

// readContent returns nil if the object does not exist.
func (r *Reconciler) readContent(
	ctx context.Context, s *state.State, reference desired.Reference,
) (map[string][]byte, error) {
	data := map[string][]byte{}
	if reference.Kind == desired.KindConfigMap {
		configMap, err := find[corev1.ConfigMap](ctx, named(s, reference.Name), r.Live)
		if configMap == nil {
			return nil, err
		}
		maps.Copy(data, configMap.BinaryData)
		for key, value := range configMap.Data {
			data[key] = []byte(value)
		}
		return data, nil
	}
	secret, err := find[corev1.Secret](ctx, named(s, reference.Name), r.Live)
	if secret == nil {
		return nil, err
	}
	if secret.Type == corev1.SecretTypeServiceAccountToken && !s.Provider.AllowUnsafePatches {
		return nil, fmt.Errorf("%s contains a ServiceAccount token; %w", reference, patches.ErrRestricted)
	}
	maps.Copy(data, secret.Data)
	return data, nil
}

// watchReferences watches the names of all Secrets and ConfigMaps in a separate cache. The referenced objects belong to
// the user and can be shared between clusters, so they have no label to select.
func (r *Reconciler) watchReferences(mgr ctrl.Manager, b *builder.Builder) error {
	options := cache.Options{
		Scheme: mgr.GetScheme(), Mapper: mgr.GetRESTMapper(), HTTPClient: mgr.GetHTTPClient(), DefaultTransform: onlyName,
	}
	if r.Namespace != metav1.NamespaceAll {
		options.DefaultNamespaces = map[string]cache.Config{r.Namespace: {}}
	}
	names, err := cache.New(mgr.GetConfig(), options)
	if err == nil {
		err = mgr.Add(names)
	}
	if err != nil {
		return fmt.Errorf("watching referenced objects: %w", err)
	}
	for _, kind := range []string{desired.KindSecret, desired.KindConfigMap} {
		object := &metav1.PartialObjectMetadata{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: kind}}
		b.WatchesRawSource(source.Kind[client.Object](names, object, handler.EnqueueRequestsFromMapFunc(r.forReference(kind)),
			predicate.ResourceVersionChangedPredicate{},
			predicate.Funcs{CreateFunc: func(e event.CreateEvent) bool { return !e.IsInInitialList }}))
	}
	return nil
}

func onlyName(in any) (any, error) {
	if object, ok := in.(*metav1.PartialObjectMetadata); ok {
		object.ObjectMeta = metav1.ObjectMeta{
			Namespace: object.Namespace, Name: object.Name, ResourceVersion: object.ResourceVersion,
		}
	}
	return in, nil
}

// forReference maps a Secret or ConfigMap to all control planes that reference it.
func (r *Reconciler) forReference(kind string) handler.MapFunc {
	return func(ctx context.Context, object client.Object) []reconcile.Request {
		all := &controlplanev1.K0smotronControlPlaneList{}
		if err := r.Client.List(
			ctx,
			all,
			client.InNamespace(object.GetNamespace()),
			client.UnsafeDisableDeepCopy,
		); err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Failed to list control planes after a change", "kind", kind)
			return nil
		}
		var requests []reconcile.Request
		for i := range all.Items {
			if mayReference(&all.Items[i].Spec, desired.Reference{Kind: kind, Name: object.GetName()}) {
				requests = append(requests, requestFor(object.GetNamespace(), all.Items[i].Name)...)
			}
		}
		return requests
	}
}

// mayReference searches the text of patches, which is much cheaper than applying them.
func mayReference(spec *controlplanev1.K0smotronControlPlaneSpec, reference desired.Reference) bool {
	secrets := []string{
		spec.Storage.Kine.DataSourceSecretName, spec.Storage.External.SecretName, spec.RemoteHostCluster.KubeconfigRef.Name,
	}
	inPatch := func(patch controlplanev1.Patch) bool { return strings.Contains(patch.Patch.Content, reference.Name) }
	copied := spec.RemoteHostCluster.IsSet() &&
		(slices.Contains(remotehost.SpecReferences(*spec), reference) || slices.ContainsFunc(spec.Patches, inPatch))
	return copied || slices.Contains(desired.References(spec.ControlPlaneSettings), reference) ||
		reference.Kind == desired.KindSecret && slices.Contains(secrets, reference.Name)
}
