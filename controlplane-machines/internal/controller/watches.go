// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	apiequality "k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	"sigs.k8s.io/cluster-api/controllers/external"
	"sigs.k8s.io/cluster-api/util/predicates"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/backup/runs"
	"github.com/k0smotron/k0smotron/shared/backup/staged"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/manager"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/reconciliation"
)

// RBAC permissions of the manager.
//
// The provider's own kinds:
// +kubebuilder:rbac:groups=controlplane.cluster.x-k8s.io,resources=k0scontrolplanes,verbs=get;list;watch;patch
// +kubebuilder:rbac:groups=controlplane.cluster.x-k8s.io,resources=k0scontrolplanes/status,verbs=patch
// +kubebuilder:rbac:groups=controlplane.cluster.x-k8s.io,resources=k0scontrolplanes/finalizers,verbs=update
// Cluster API kinds. MachinePools are listed only during deletion:
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=clusters,verbs=get;list;watch
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=machines,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=machines/status,verbs=patch
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=machinepools,verbs=list
// Bootstrap configs and infrastructure machines, whose kinds are not known in advance:
// +kubebuilder:rbac:groups=bootstrap.cluster.x-k8s.io,resources=k0scontrollerconfigs,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups=infrastructure.cluster.x-k8s.io,resources=*,verbs=get;list;watch;create;patch;delete
// Discovery of installed providers and their API versions:
// +kubebuilder:rbac:groups=apiextensions.k8s.io,resources=customresourcedefinitions,verbs=get;list;watch
// CAs, the kubeconfig, the join Secret and join token records:
// +kubebuilder:rbac:groups="",resources=secrets,verbs=get;list;watch;create;patch
// Events on control planes:
// +kubebuilder:rbac:groups="",resources=events,verbs=create
// Authentication and authorization for the metrics endpoint:
// +kubebuilder:rbac:groups=authentication.k8s.io,resources=tokenreviews,verbs=create
// +kubebuilder:rbac:groups=authorization.k8s.io,resources=subjectaccessreviews,verbs=create

// Kind is the lowercase kind, as used in flags and logs.
const Kind = "k0scontrolplane"

// kindName is the kind as used in object references.
const kindName = "K0sControlPlane"

// Connections provides connection events and watches for workload clusters.
type Connections interface {
	// Source returns a source of events about connections.
	Source(requests handler.MapFunc) source.Source
	// Watch lets a controller see events of a workload cluster.
	Watch(ctx context.Context, cluster client.ObjectKey, watcher clustercache.Watcher) error
}

// SetupWithManager registers the controller and its watches. Controller leases change every few seconds, so they are
// polled instead of watched.
func (r *Reconciler) SetupWithManager(mgr ctrl.Manager, connections Connections, options controller.Options) error {
	log := mgr.GetLogger().WithValues("controller", Kind)
	built, err := ctrl.NewControllerManagedBy(mgr).
		Named(Kind).
		For(&controlplanev1.K0sControlPlane{},
			builder.WithPredicates(predicates.ResourceHasFilterLabel(mgr.GetScheme(), log, r.WatchFilter))).
		Owns(&clusterv1.Machine{}).
		Watches(&clusterv1.Machine{}, handler.EnqueueRequestsFromMapFunc(r.forOwned)).
		Watches(&clusterv1.Machine{}, handler.EnqueueRequestsFromMapFunc(r.forWorker),
			builder.WithPredicates(onlyDeletions())).
		WatchesRawSource(manager.Watch(mgr.GetCache(), &corev1.Secret{}, r.forSecret)).
		Watches(&clusterv1.Cluster{}, handler.EnqueueRequestsFromMapFunc(r.forAllOfCluster)).
		Watches(&controlplanev1.K0sRestore{}, handler.EnqueueRequestsFromMapFunc(r.forRestore)).
		WatchesMetadata(crdMetadata(""), handler.EnqueueRequestsFromMapFunc(r.forCRD)).
		WatchesRawSource(connections.Source(forCluster)).
		WithOptions(options).
		Build(reconciliation.RequeueOnConflict(r))
	if err != nil {
		return fmt.Errorf("building controller %s: %w", Kind, err)
	}
	r.Watcher = newWatcher(mgr, built, connections, r)
	return r.setupRecoveryFinalizer(mgr, options)
}

// forCluster maps a Cluster to its control plane.
func forCluster(_ context.Context, object client.Object) []reconcile.Request {
	cluster, ok := object.(*clusterv1.Cluster)
	if !ok {
		return nil
	}
	ref := cluster.Spec.ControlPlaneRef
	if ref.Kind != kindName || ref.APIGroup != controlplanev1.GroupVersion.Group {
		return nil
	}
	return []reconcile.Request{{NamespacedName: client.ObjectKey{Namespace: cluster.Namespace, Name: ref.Name}}}
}

// forWorker maps a deleted worker to a control plane whose deletion is waiting for it.
func (r *Reconciler) forWorker(ctx context.Context, object client.Object) []reconcile.Request {
	name := object.GetLabels()[clusterv1.ClusterNameLabel]
	return r.requests(ctx, object.GetNamespace(), func(controlPlane *controlplanev1.K0sControlPlane) bool {
		return controlPlane.Labels[clusterv1.ClusterNameLabel] == name && !controlPlane.DeletionTimestamp.IsZero()
	})
}

// forSecret maps a Secret to the control planes that maintain it.
func (r *Reconciler) forSecret(ctx context.Context, object manager.Header) []reconcile.Request {
	cluster, name := object.GetLabels()[clusterv1.ClusterNameLabel], object.GetName()
	if !isCertificate(cluster, name) && name != contract.KubeconfigName(cluster) && name != runs.CatalogName(cluster) &&
		name != contract.JoinInfoName(cluster) && name != contract.RecoverySecretName(cluster) &&
		name != staged.SecretName(cluster) && name != encryption.SecretName(cluster) {
		return nil
	}
	return r.forClusterName(ctx, object.GetNamespace(), cluster)
}

// forAllOfCluster maps a Cluster to its control plane and to the predecessors of that control plane.
func (r *Reconciler) forAllOfCluster(ctx context.Context, cluster client.Object) []reconcile.Request {
	return r.forClusterName(ctx, cluster.GetNamespace(), cluster.GetName())
}

func (r *Reconciler) forClusterName(ctx context.Context, namespace, name string) []reconcile.Request {
	return r.requests(ctx, namespace, func(controlPlane *controlplanev1.K0sControlPlane) bool {
		return clusterName(controlPlane) == name
	})
}

// forCRD maps the K0sControllerConfig CRD to all control planes.
func (r *Reconciler) forCRD(ctx context.Context, object client.Object) []reconcile.Request {
	if object.GetName() != configCRD {
		return nil
	}
	return r.requests(ctx, metav1.NamespaceAll, func(*controlplanev1.K0sControlPlane) bool { return true })
}

// forOwned maps an object of a control plane Machine to all control planes of its Cluster, any of which may adopt it.
func (r *Reconciler) forOwned(ctx context.Context, object client.Object) []reconcile.Request {
	if _, labeled := object.GetLabels()[clusterv1.MachineControlPlaneNameLabel]; !labeled {
		return nil
	}
	return r.forClusterName(ctx, object.GetNamespace(), object.GetLabels()[clusterv1.ClusterNameLabel])
}

func (r *Reconciler) requests(
	ctx context.Context, namespace string, matches func(*controlplanev1.K0sControlPlane) bool,
) []reconcile.Request {
	controlPlanes := &controlplanev1.K0sControlPlaneList{}
	err := r.Client.List(ctx, controlPlanes, client.InNamespace(namespace), client.UnsafeDisableDeepCopy)
	if err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "Failed to list control planes for a watch event")
		return nil
	}
	var requests []reconcile.Request
	for i := range controlPlanes.Items {
		if matches(&controlPlanes.Items[i]) {
			requests = append(requests, reconcile.Request{NamespacedName: client.ObjectKeyFromObject(&controlPlanes.Items[i])})
		}
	}
	return requests
}

// onlyDeletions accepts only delete events.
func onlyDeletions() predicate.Predicate {
	none := predicate.NewPredicateFuncs(func(client.Object) bool { return false })
	none.DeleteFunc = func(event.DeleteEvent) bool { return true }
	return none
}

// watcher implements Watcher on a running controller.
type watcher struct {
	cache       cache.Cache
	controller  controller.Controller
	connections Connections
	reconciler  *Reconciler
	tracker     *external.ObjectTracker
	logger      logr.Logger

	mutex   sync.Mutex
	configs bool
}

func newWatcher(mgr ctrl.Manager, built controller.Controller, connections Connections, r *Reconciler) *watcher {
	w := &watcher{
		cache: mgr.GetCache(), controller: built, connections: connections, reconciler: r, logger: mgr.GetLogger(),
	}
	w.tracker = &external.ObjectTracker{
		Controller: built, Cache: mgr.GetCache(), Scheme: mgr.GetScheme(), PredicateLogger: &w.logger,
	}
	return w
}

// WatchConfigs implements Watcher.
func (w *watcher) WatchConfigs() error {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if w.configs {
		return nil
	}
	err := w.controller.Watch(source.Kind[client.Object](w.cache, &bootstrapv1.K0sControllerConfig{},
		handler.EnqueueRequestsFromMapFunc(w.reconciler.forOwned)))
	if err != nil {
		return fmt.Errorf("watching: %w", err)
	}
	w.configs = true
	return nil
}

// WatchInfrastructure implements Watcher.
func (w *watcher) WatchInfrastructure(_ context.Context, object *unstructured.Unstructured) error {
	err := w.tracker.Watch(w.logger, object, handler.EnqueueRequestsFromMapFunc(w.reconciler.forOwned))
	if err != nil {
		return fmt.Errorf("watching: %w", err)
	}
	return nil
}

// WatchWorkload implements Watcher.
func (w *watcher) WatchWorkload(ctx context.Context, cluster client.ObjectKey, kind *unstructured.Unstructured) error {
	find := func(ctx context.Context, _ client.Object) []reconcile.Request {
		object := &clusterv1.Cluster{}
		if err := w.reconciler.Client.Get(ctx, cluster, object); err != nil {
			return nil
		}
		return forCluster(ctx, object)
	}
	err := w.connections.Watch(ctx, cluster, clustercache.NewWatcher(clustercache.WatcherOptions{
		Name:         Kind + "-" + strings.ToLower(kind.GetKind()),
		Watcher:      w.controller,
		Kind:         kind,
		EventHandler: handler.EnqueueRequestsFromMapFunc(find),
		Predicates:   []predicate.TypedPredicate[client.Object]{contentChanged()},
	}))
	if err != nil {
		return fmt.Errorf("watching %ss of the workload cluster: %w", kind.GetKind(), err)
	}
	return nil
}

// contentChanged ignores cache resyncs.
func contentChanged() predicate.Funcs {
	return predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		before, okBefore := e.ObjectOld.(*unstructured.Unstructured)
		after, okAfter := e.ObjectNew.(*unstructured.Unstructured)
		return !okBefore || !okAfter || !apiequality.Semantic.DeepEqual(relevantFields(before), relevantFields(after))
	}}
}

// relevantFields returns the parts of a k0s object that affect a reconcile.
func relevantFields(object *unstructured.Unstructured) []any {
	return []any{
		object.Object["spec"], object.Object["status"], object.GetLabels(), object.GetDeletionTimestamp(),
		object.GetAnnotations()[autopilot.SignalAnnotation],
	}
}

// isCertificate reports whether name is the name of one of the Cluster's certificate Secrets.
func isCertificate(cluster, name string) bool {
	purpose, of := strings.CutPrefix(name, cluster+"-")
	return of && slices.Contains(pki.Purposes(), pki.Purpose(purpose))
}
