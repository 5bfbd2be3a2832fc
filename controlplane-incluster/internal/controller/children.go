// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/gateway"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/manager"
)

// To add a child object:
//
//  1. In package desired, add a role and a name to names.go, and write a function that builds the object. If a new spec
//     field must not restart k0s, exclude it from K0s.InputsHash.
//  2. In decide or the feature's package, pass the object to Plan.Apply with the condition that reports failures.
//     This provides the owner reference, drift correction and Events.
//  3. If the object is optional or a decision needs its status, read it into state.State in observe.go. Call
//     Plan.Delete when it is no longer desired.
//  4. If its kind is new, add the kind to childKinds and an RBAC marker below, and run make manifests. Also add it
//     to config/remote-host/role.yaml.
//
// +kubebuilder:rbac:groups="",resources=secrets;persistentvolumeclaims,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups="",resources=services,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups="",resources=pods,verbs=get;list;watch
// +kubebuilder:rbac:groups=apps,resources=deployments;statefulsets,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups=networking.k8s.io,resources=networkpolicies,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups=policy,resources=poddisruptionbudgets,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups=batch,resources=jobs,verbs=get;create;delete

// tracking is the way in which a change to a child object is mapped to its control plane.
type tracking int

const (
	// byOwner falls back to the cluster name label for objects without a controller, such as restored ones.
	byOwner tracking = iota
	// byClusterLabel is for objects that the control plane does not own directly.
	byClusterLabel
	// untracked objects are neither cached nor watched.
	untracked
)

type childKind struct {
	object client.Object
	// list is set for the kinds that a successor control plane takes over.
	list     client.ObjectList
	tracking tracking
	// cacheByRole restricts the cache to objects with the role label.
	cacheByRole bool
	// management keeps the objects in the management cluster if the pods run on a remote host.
	management bool
}

// childKinds is the inventory of child objects. It drives the cache, the watches and the handover to a successor, and
// the controller creates no other kinds.
func childKinds() []childKind {
	return []childKind{
		{object: &corev1.Secret{}, list: &corev1.SecretList{}, tracking: byOwner, management: true},
		{object: &corev1.Service{}, list: &corev1.ServiceList{}, tracking: byOwner},
		{object: &appsv1.Deployment{}, list: &appsv1.DeploymentList{}, tracking: byOwner},
		{object: &appsv1.StatefulSet{}, list: &appsv1.StatefulSetList{}, tracking: byOwner},
		{object: &policyv1.PodDisruptionBudget{}, list: &policyv1.PodDisruptionBudgetList{}, tracking: byOwner},
		{object: &networkingv1.NetworkPolicy{}, list: &networkingv1.NetworkPolicyList{}, tracking: byOwner},
		{object: &networkingv1.Ingress{}, list: &networkingv1.IngressList{}, tracking: byOwner},
		{object: gateway.NewTLSRoute(), tracking: untracked},
		{object: &coordinationv1.Lease{}, tracking: untracked, management: true},
		{object: &batchv1.Job{}, tracking: untracked},
		{object: &corev1.PersistentVolumeClaim{}, tracking: byClusterLabel, cacheByRole: true},
		{object: &corev1.Pod{}, tracking: byClusterLabel, cacheByRole: true},
	}
}

// ConfigureCache sets the provider's cache options for all kinds of child objects.
func ConfigureCache(provider *manager.Provider) {
	provider.Cache = map[client.Object]cache.ByObject{}
	for _, kind := range childKinds() {
		if kind.tracking == untracked {
			provider.Uncached = append(provider.Uncached, kind.object)
			continue
		}
		if packable, ok := kind.object.(manager.Packable); ok {
			provider.Packed = append(provider.Packed, packable)
		}
		if kind.cacheByRole {
			provider.Cache[kind.object] = cache.ByObject{Label: manager.HasLabel(contract.RoleLabel)}
		}
	}
}

func (r *Reconciler) watchChildren(objects cache.Cache, b *builder.Builder) {
	for _, kind := range childKinds() {
		switch kind.tracking {
		case byClusterLabel:
			b.WatchesRawSource(manager.WatchChanges(objects, kind.object, r.forClusterLabel))
		case byOwner:
			b.WatchesRawSource(manager.WatchChanges(objects, kind.object, r.forChild))
		case untracked:
		}
	}
}

// checkChildKind returns an error for an object whose kind is missing from the inventory.
func (e *executor) checkChildKind(object client.Object) error {
	if !slices.ContainsFunc(
		e.kinds,
		func(k childKind) bool { return reflect.TypeOf(k.object) == reflect.TypeOf(object) },
	) {
		return fmt.Errorf("%T is not listed in childKinds", object)
	}
	return nil
}

func (e *executor) orphanChildren(ctx context.Context) error {
	for _, kind := range e.kinds {
		if kind.list == nil {
			continue
		}
		err := e.Live.List(ctx, kind.list, client.InNamespace(e.controlPlane.Namespace),
			client.MatchingLabels(contract.ClusterLabels(e.state.Cluster.Name)))
		if err != nil {
			return fmt.Errorf("listing child objects: %w", err)
		}
		err = meta.EachListItem(kind.list, func(item runtime.Object) error {
			child, _ := item.(client.Object)
			e.changed = e.changed || metav1.IsControlledBy(child, e.controlPlane)
			return client.IgnoreNotFound(e.writer.Disown(ctx, e.controlPlane, child))
		})
		if err != nil {
			return err
		}
	}
	return e.orphanTLSRoutes(ctx)
}

// findChild is like find, but ignores an unrelated object with the same name. Applying the child reports the conflict.
func findChild[T any, P interface {
	*T
	client.Object
}](ctx context.Context, s *state.State, name string, readers ...client.Reader) (P, error) {
	object, err := find[T, P](ctx, named(s, name), readers...)
	if object != nil && !isChild(s, object) {
		object = nil
	}
	return object, err
}

func isChild(s *state.State, object client.Object) bool {
	owner, marks := metav1.GetControllerOfNoCopy(object), object.GetLabels()
	labeled := marks[clusterv1.ClusterNameLabel] == s.Cluster.Name && marks[contract.RoleLabel] != ""
	return metav1.IsControlledBy(object, s.ControlPlane) ||
		labeled && (owner == nil || owner.Kind == kindName || s.Host != nil && s.Names().IsHostOwner(*owner))
}
