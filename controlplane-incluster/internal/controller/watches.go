// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrlcontroller "sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/endpoint"
	"github.com/k0smotron/k0smotron/shared/manager"
	"github.com/k0smotron/k0smotron/shared/reconciliation"
)

// The permissions for child objects are in children.go, and those for Cluster API objects in cluster.go.
//
// +kubebuilder:rbac:groups=controlplane.cluster.x-k8s.io,resources=k0smotroncontrolplanes,verbs=get;list;watch;patch
// +kubebuilder:rbac:groups=controlplane.cluster.x-k8s.io,resources=k0smotroncontrolplanes/status,verbs=patch
// +kubebuilder:rbac:groups=controlplane.cluster.x-k8s.io,resources=k0smotroncontrolplanes/finalizers,verbs=update
// To schedule the etcd canary on a Node that can mount the etcd volume:
// +kubebuilder:rbac:groups="",resources=persistentvolumes,verbs=get
// To emit Events, and to report why a pod does not start:
// +kubebuilder:rbac:groups="",resources=events,verbs=list;create
// +kubebuilder:rbac:groups="",resources=pods/log,verbs=get
// To find the address for a Service of type NodePort, and the zones of etcd members:
// +kubebuilder:rbac:groups="",resources=nodes,verbs=get;list;watch
// To check that the CRDs belong to this provider:
// +kubebuilder:rbac:groups=apiextensions.k8s.io,resources=customresourcedefinitions,verbs=get
// To authenticate and authorize requests for metrics:
// +kubebuilder:rbac:groups=authentication.k8s.io,resources=tokenreviews,verbs=create
// +kubebuilder:rbac:groups=authorization.k8s.io,resources=subjectaccessreviews,verbs=create

const (
	// Kind is the name of this controller in flags and logs.
	Kind     = "k0smotroncontrolplane"
	kindName = "K0smotronControlPlane"
	// The maximum backoff is short because some fixes, such as raising a quota, trigger no watch.
	minBackoff, maxBackoff = 5 * time.Millisecond, time.Minute
)

// SetupWithManager registers the controller and its watches. probes enqueues a control plane when its probe result changes.
func (r *Reconciler) SetupWithManager(mgr ctrl.Manager, probes source.Source, options ctrlcontroller.Options) error {
	options.RateLimiter = workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](minBackoff, maxBackoff)
	b := ctrl.NewControllerManagedBy(mgr).
		Named(Kind).
		// Ignore cache resyncs, which would enqueue every control plane once per watched kind.
		WithEventFilter(predicate.ResourceVersionChangedPredicate{}).
		For(&controlplanev1.K0smotronControlPlane{}).
		Watches(&controlplanev1.K0smotronRestore{}, handler.EnqueueRequestsFromMapFunc(r.forRestore)).
		WatchesRawSource(probes).
		WithOptions(options)
	if r.Hosts != nil {
		b.WatchesRawSource(r.Hosts.Source(func(controlPlane, _ client.ObjectKey) client.ObjectKey { return controlPlane }))
	}
	r.watchChildren(mgr.GetCache(), b)
	r.watchClusterAPI(b)
	if err := r.watchReferences(mgr, b); err != nil {
		return err
	}
	built, err := b.Build(reconciliation.RequeueOnConflict(r))
	if err != nil {
		return fmt.Errorf("building controller %s: %w", Kind, err)
	}
	r.Nodes = &nodeWatcher{controller: built, source: source.Kind(mgr.GetCache(), &corev1.Node{},
		handler.TypedEnqueueRequestsFromMapFunc(r.forNode), predicate.TypedFuncs[*corev1.Node]{UpdateFunc: affectsEndpoint})}
	return nil
}

func requestFor(namespace, name string) []reconcile.Request {
	return []reconcile.Request{{NamespacedName: client.ObjectKey{Namespace: namespace, Name: name}}}
}

// forChild maps an object to the control plane that owns or uses it. It ignores the objects of other controllers, such as
// bootstrap data, unless they contain one of the cluster's key pairs.
func (r *Reconciler) forChild(ctx context.Context, object manager.Header) []reconcile.Request {
	switch owner := manager.ControllerOf(object); {
	case owner != nil && owner.Kind == kindName:
		return requestFor(object.GetNamespace(), owner.Name)
	case owner != nil && !hasPairName(object.GetName(), object.GetLabels()):
		return nil
	}
	return r.forClusterLabel(ctx, object)
}

// NodeWatcher watches the management cluster's Nodes on demand. Nodes are large and change often, and only control planes
// with a NodePort Service need them.
type NodeWatcher interface {
	// WatchNodes starts the watch unless it is already running.
	WatchNodes() error
}

type nodeWatcher struct {
	controller ctrlcontroller.Controller
	source     source.Source
	mutex      sync.Mutex
	started    bool
}

func (w *nodeWatcher) WatchNodes() (err error) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if !w.started {
		err = w.controller.Watch(w.source)
		w.started = err == nil
	}
	return err
}

// forNode maps a Node to all control planes whose endpoint may be its address.
func (r *Reconciler) forNode(ctx context.Context, _ *corev1.Node) []reconcile.Request {
	all := &controlplanev1.K0smotronControlPlaneList{}
	if err := r.Client.List(ctx, all, client.UnsafeDisableDeepCopy); err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "Failed to list control planes after a Node change")
		return nil
	}
	var requests []reconcile.Request
	for i := range all.Items {
		if controlPlane := &all.Items[i]; usesNodeAddress(controlPlane) {
			requests = append(requests, requestFor(controlPlane.Namespace, controlPlane.Name)...)
		}
	}
	return requests
}

func usesNodeAddress(controlPlane *controlplanev1.K0smotronControlPlane) bool {
	return controlPlane.Spec.Service.Type == controlplanev1.ServiceTypeNodePort &&
		controlPlane.Spec.ExternalAddress == "" &&
		!controlPlane.Spec.Ingress.IsSet()
}

func affectsEndpoint(e event.TypedUpdateEvent[*corev1.Node]) bool {
	return !slices.Equal(e.ObjectOld.Status.Addresses, e.ObjectNew.Status.Addresses) ||
		endpoint.NodeReady(e.ObjectOld) != endpoint.NodeReady(e.ObjectNew)
}
