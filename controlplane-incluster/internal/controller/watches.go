// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apiequality "k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/workqueue"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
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

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/reconciliation"
)

// What the manager may do, and what for.
//
// Its own kinds:
// +kubebuilder:rbac:groups=controlplane.cluster.x-k8s.io,resources=k0smotroncontrolplanes,verbs=get;list;watch;patch
// +kubebuilder:rbac:groups=controlplane.cluster.x-k8s.io,resources=k0smotroncontrolplanes/status,verbs=patch
// +kubebuilder:rbac:groups=controlplane.cluster.x-k8s.io,resources=k0smotroncontrolplanes/finalizers,verbs=update
// The contract with Cluster API; Machines and MachinePools are only waited for at a deletion:
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=clusters;machines,verbs=get;list;watch
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=machinepools,verbs=list
// Children, written by server-side apply; the CAs alone are created, and revisions that nobody runs any more are deleted:
// +kubebuilder:rbac:groups="",resources=secrets,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups="",resources=services,verbs=get;list;watch;create;patch
// +kubebuilder:rbac:groups=apps,resources=deployments;statefulsets,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups=policy,resources=poddisruptionbudgets,verbs=get;list;watch;create;patch
// Volumes grow when somebody asks for it, are made for a restore, and belong to nobody once their StatefulSet is gone:
// +kubebuilder:rbac:groups="",resources=persistentvolumeclaims,verbs=get;list;watch;create;patch;delete
// Snapshots, and restores of them:
// +kubebuilder:rbac:groups=batch,resources=cronjobs,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups=batch,resources=jobs,verbs=get;create;delete
// Where the volume of etcd can be reached: a change is tried there.
// +kubebuilder:rbac:groups="",resources=persistentvolumes,verbs=get
// Which release runs, and why a pod does not start; one of a Job that a power cut has left hanging is deleted:
// +kubebuilder:rbac:groups="",resources=pods,verbs=get;list;watch;delete
// +kubebuilder:rbac:groups="",resources=pods/log,verbs=get
// +kubebuilder:rbac:groups="",resources=events,verbs=list
// Addresses for control planes of type NodePort:
// +kubebuilder:rbac:groups="",resources=nodes,verbs=get;list;watch
// Infrastructure that users have handed to us:
// +kubebuilder:rbac:groups=infrastructure.cluster.x-k8s.io,resources=*,verbs=get;patch
// Are the kinds ours:
// +kubebuilder:rbac:groups=apiextensions.k8s.io,resources=customresourcedefinitions,verbs=get
// Metrics for those who may read them:
// +kubebuilder:rbac:groups=authentication.k8s.io,resources=tokenreviews,verbs=create
// +kubebuilder:rbac:groups=authorization.k8s.io,resources=subjectaccessreviews,verbs=create

// Kind is the lower-case kind that this controller reconciles, as flags and logs name it.
const Kind = "k0smotroncontrolplane"

// kindName is the kind as objects and references name it.
const kindName = "K0smotronControlPlane"

// firstRetry is the pause after a pass that has failed. It doubles up to longestRetry: what mends a quota sends no event.
const firstRetry, longestRetry = 5 * time.Millisecond, time.Minute

// SetupWithManager registers the controller and its watches. Everything it waits for wakes it: nothing is polled while
// a control plane is at rest. The resyncs of the cache wake nobody: each kind would put the whole fleet into the queue at once.
//
// answers is what wakes a control plane when its API server answers in another way than before.
func (r *Reconciler) SetupWithManager(mgr ctrl.Manager, answers source.Source, options controller.Options) error {
	log := mgr.GetLogger().WithValues("controller", Kind)
	machine := &metav1.PartialObjectMetadata{}
	machine.SetGroupVersionKind(clusterv1.GroupVersion.WithKind("Machine"))
	options.RateLimiter = workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](firstRetry, longestRetry)
	built, err := ctrl.NewControllerManagedBy(mgr).
		Named(Kind).
		WithEventFilter(predicate.ResourceVersionChangedPredicate{}).
		For(&controlplanev1.K0smotronControlPlane{},
			builder.WithPredicates(predicates.ResourceHasFilterLabel(mgr.GetScheme(), log, r.WatchFilter))).
		Owns(&appsv1.Deployment{}).
		Owns(&appsv1.StatefulSet{}).
		Owns(&corev1.Service{}).
		Owns(&policyv1.PodDisruptionBudget{}).
		Owns(&batchv1.CronJob{}).
		Watches(&corev1.Secret{}, handler.EnqueueRequestsFromMapFunc(r.forSecret)).
		Watches(&corev1.Pod{}, handler.EnqueueRequestsFromMapFunc(r.forClusterLabel)).
		Watches(&corev1.PersistentVolumeClaim{}, handler.EnqueueRequestsFromMapFunc(r.forClusterLabel)).
		Watches(&clusterv1.Cluster{}, handler.EnqueueRequestsFromMapFunc(forCluster)).
		WatchesRawSource(answers).
		WatchesMetadata(machine, handler.EnqueueRequestsFromMapFunc(r.forClusterLabel), builder.WithPredicates(onlyDeletions())).
		WithOptions(options).
		Build(reconciliation.RequeueOnConflict(r))
	if err != nil {
		return fmt.Errorf("building controller %s: %w", Kind, err)
	}
	r.Nodes = &nodeWatcher{cache: mgr.GetCache(), controller: built, reconciler: r}
	return nil
}

// forCluster finds the control plane of a Cluster: pause, ranges and the endpoint come from there, and work begins when
// the Cluster appears.
func forCluster(_ context.Context, object client.Object) []reconcile.Request {
	cluster, ok := object.(*clusterv1.Cluster)
	if !ok {
		return nil
	}
	name := controlPlaneOf(cluster)
	if name == "" {
		return nil
	}
	return []reconcile.Request{{NamespacedName: client.ObjectKey{Namespace: cluster.Namespace, Name: name}}}
}

// forClusterLabel finds the control plane of the Cluster that an object is labelled with.
func (r *Reconciler) forClusterLabel(ctx context.Context, object client.Object) []reconcile.Request {
	name := object.GetLabels()[clusterv1.ClusterNameLabel]
	if name == "" {
		return nil
	}
	cluster := &clusterv1.Cluster{}
	err := r.Client.Get(ctx, client.ObjectKey{Namespace: object.GetNamespace(), Name: name}, cluster)
	if err != nil {
		return nil // Without its Cluster a control plane only waits for Machines, and looks for them again.
	}
	return forCluster(ctx, cluster)
}

// forSecret finds the control plane that made a Secret or runs with it. Many Secrets of a Cluster are others' business.
func (r *Reconciler) forSecret(ctx context.Context, object client.Object) []reconcile.Request {
	purpose := pki.Purpose(strings.TrimPrefix(object.GetName(), object.GetLabels()[clusterv1.ClusterNameLabel]+"-"))
	owner := metav1.GetControllerOfNoCopy(object)
	switch {
	case owner != nil && owner.Kind == kindName:
		return []reconcile.Request{{NamespacedName: client.ObjectKey{Namespace: object.GetNamespace(), Name: owner.Name}}}
	case owner != nil && !slices.Contains(pki.Purposes(), purpose):
		return nil
	}
	return r.forClusterLabel(ctx, object) // Supplied by a user: a CA, or the data source of kine.
}

// onlyDeletions lets only the beginning and the end of a deletion through: a control plane waits for Machines to be gone, or wakes
// for them. Nothing else about them matters.
func onlyDeletions() predicate.Predicate {
	return predicate.Funcs{
		CreateFunc: func(event.CreateEvent) bool { return false },
		UpdateFunc: func(e event.UpdateEvent) bool {
			return e.ObjectOld.GetDeletionTimestamp().IsZero() && !e.ObjectNew.GetDeletionTimestamp().IsZero()
		},
		DeleteFunc:  func(event.DeleteEvent) bool { return true },
		GenericFunc: func(event.GenericEvent) bool { return false },
	}
}

// nodeWatcher watches nodes from the first control plane of type NodePort on. Most management clusters have none, and
// nodes are large and change often.
type nodeWatcher struct {
	cache      cache.Cache
	controller controller.Controller
	reconciler *Reconciler

	mutex   sync.Mutex
	watches bool
}

// WatchNodes implements NodeWatcher.
func (w *nodeWatcher) WatchNodes() error {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if w.watches {
		return nil
	}
	nodes := source.Kind(w.cache, &corev1.Node{}, handler.TypedEnqueueRequestsFromMapFunc(w.forNode), nodeChanges())
	if err := w.controller.Watch(nodes); err != nil {
		return err
	}
	w.watches = true
	return nil
}

// forNode finds the control planes whose endpoint may be the address of a node.
func (w *nodeWatcher) forNode(ctx context.Context, _ *corev1.Node) []reconcile.Request {
	controlPlanes := &controlplanev1.K0smotronControlPlaneList{}
	if err := w.reconciler.Client.List(ctx, controlPlanes, client.UnsafeDisableDeepCopy); err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "Listing control planes for an event of a node")
		return nil
	}
	var requests []reconcile.Request
	for i := range controlPlanes.Items {
		spec := &controlPlanes.Items[i].Spec
		if spec.Service.Type == controlplanev1.ServiceTypeNodePort && spec.ExternalAddress == "" {
			requests = append(requests, reconcile.Request{NamespacedName: client.ObjectKeyFromObject(&controlPlanes.Items[i])})
		}
	}
	return requests
}

// nodeChanges lets through what can change an endpoint: addresses and readiness.
func nodeChanges() predicate.TypedPredicate[*corev1.Node] {
	return predicate.TypedFuncs[*corev1.Node]{
		UpdateFunc: func(e event.TypedUpdateEvent[*corev1.Node]) bool {
			return !apiequality.Semantic.DeepEqual(e.ObjectOld.Status.Addresses, e.ObjectNew.Status.Addresses) ||
				desired.NodeReady(e.ObjectOld) != desired.NodeReady(e.ObjectNew)
		},
	}
}
