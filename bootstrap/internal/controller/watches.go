// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	"sigs.k8s.io/cluster-api/util/predicates"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/bootstrap/internal/controller/filesource"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/reconciliation"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// Secrets are read and written in every namespace, because bootstrap data, tokens, join information and the sources of
// files are Secrets beside the user's Machines. The manager caches those with a cluster's name only. The ConfigMap that is
// written is the lock of first controllers.
//
// +kubebuilder:rbac:groups=bootstrap.cluster.x-k8s.io,resources=k0sworkerconfigs;k0scontrollerconfigs,verbs=get;list;watch
// +kubebuilder:rbac:groups=bootstrap.cluster.x-k8s.io,resources=k0sworkerconfigs/status;k0scontrollerconfigs/status,verbs=patch
// +kubebuilder:rbac:groups=bootstrap.cluster.x-k8s.io,resources=k0sworkerconfigs/finalizers;k0scontrollerconfigs/finalizers,verbs=update
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=clusters;machines;machinepools,verbs=get;list;watch
// +kubebuilder:rbac:groups="",resources=secrets,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups="",resources=configmaps,verbs=get;list;watch;create;patch;delete

// SetupWithManager starts the controller. Nothing is polled: it watches configs and all that they wait for, which are
// their owners, Clusters, Secrets and ConfigMaps with a cluster's name, the connections to workload clusters and what
// machines report there, and for controllers the health of the others.
func (r *Reconciler) SetupWithManager(
	ctx context.Context, mgr ctrl.Manager, connections *workload.Cache, options controller.Options,
) error {
	if err := mgr.GetFieldIndexer().IndexField(ctx, r.Kind.newObject(), wakersIndex, wakersOf); err != nil {
		return fmt.Errorf("indexing %ss: %w", r.Kind, err)
	}
	name := strings.ToLower(string(r.Kind))
	watches := ctrl.NewControllerManagedBy(mgr).
		Named(name).
		For(r.Kind.newObject(), builder.WithPredicates(
			predicates.ResourceHasFilterLabel(mgr.GetScheme(), mgr.GetLogger(), r.WatchFilter),
			predicate.Or(predicate.GenerationChangedPredicate{}, metadataChanged()),
		)).
		Owns(&corev1.Secret{}).
		Watches(&clusterv1.Machine{}, handler.EnqueueRequestsFromMapFunc(r.configOf)).
		Watches(&clusterv1.Cluster{}, handler.EnqueueRequestsFromMapFunc(r.wokenBy(clusterv1.ClusterKind)),
			builder.WithPredicates(clusterMoved())).
		Watches(&corev1.Secret{}, handler.EnqueueRequestsFromMapFunc(r.wokenBy("Secret"))).
		Watches(&corev1.ConfigMap{}, handler.EnqueueRequestsFromMapFunc(r.wokenBy("ConfigMap"))).
		WatchesRawSource(connections.Source(r.wokenBy(clusterv1.ClusterKind))).
		WithOptions(options)
	if r.Kind == Controller {
		watches = watches.Watches(&clusterv1.Machine{}, handler.EnqueueRequestsFromMapFunc(r.configsOfOthers),
			builder.WithPredicates(predicate.NewPredicateFuncs(isController), memberChanged()))
	} else {
		watches = watches.Watches(&clusterv1.MachinePool{}, handler.EnqueueRequestsFromMapFunc(r.configOf))
	}
	started, err := watches.Build(reconciliation.RequeueOnConflict(r))
	if err != nil {
		return fmt.Errorf("setting up the controller of %ss: %w", r.Kind, err)
	}
	r.watcher = started
	return nil
}

// watchNodes wakes configs by what their machines report on their Nodes. A watch that exists already costs nothing.
func (r *Reconciler) watchNodes(ctx context.Context, cluster client.ObjectKey) error {
	return r.Workload.Watch(ctx, cluster, clustercache.NewWatcher(clustercache.WatcherOptions{
		Name:         strings.ToLower(string(r.Kind)) + "-nodes",
		Watcher:      r.watcher,
		Kind:         &corev1.Node{},
		EventHandler: handler.EnqueueRequestsFromMapFunc(r.configsOfNode(cluster)),
		Predicates:   []predicate.TypedPredicate[client.Object]{problemChanged()},
	}))
}

// configsOfNode finds the config of the Machine whose name is on the Node.
func (r *Reconciler) configsOfNode(cluster client.ObjectKey) handler.MapFunc {
	return func(ctx context.Context, node client.Object) []ctrl.Request {
		list := &clusterv1.MachineList{}
		ofCluster := client.MatchingLabels{clusterv1.ClusterNameLabel: cluster.Name}
		if err := r.Client.List(ctx, list, client.InNamespace(cluster.Namespace), ofCluster); err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Listing Machines", "Cluster", cluster)
			return nil
		}
		var requests []ctrl.Request
		for i := range list.Items {
			if contract.MachineNameValue(list.Items[i].Name) == node.GetLabels()[contract.MachineNameLabel] {
				requests = append(requests, r.configOf(ctx, &list.Items[i])...)
			}
		}
		return requests
	}
}

// problemChanged spares all events of Nodes but those of a machine that begins or ends to report a problem.
func problemChanged() predicate.Funcs {
	problem := func(node client.Object) string { return node.GetAnnotations()[bootstrapdata.ErrorAnnotation] }
	return predicate.Funcs{
		CreateFunc: func(e event.CreateEvent) bool { return problem(e.Object) != "" },
		DeleteFunc: func(e event.DeleteEvent) bool { return problem(e.Object) != "" },
		UpdateFunc: func(e event.UpdateEvent) bool { return problem(e.ObjectOld) != problem(e.ObjectNew) },
	}
}

// wakersIndex is the index by which an object finds the configs that its events matter to.
const wakersIndex = "wakers"

// controllersOf stands, in the index, for all Machines with controllers of a cluster together.
const controllersOf = "ControllersOf"

// waker is the value of the index for an object that wakes a config, beside it in the namespace.
func waker(kind, name string) string { return kind + "/" + name }

// wakersOf are the values of the index. All configs follow their Cluster, and those of controllers the certificates; while
// there is no bootstrap data, they also wait for what it is made of.
func wakersOf(object client.Object) []string {
	wished := wishOf(object)
	if wished.install == nil {
		return nil
	}
	cluster := object.GetLabels()[clusterv1.ClusterNameLabel]
	values := []string{waker(clusterv1.ClusterKind, cluster)}
	if wished.controller != nil {
		for _, purpose := range pki.Purposes() {
			values = append(values, waker("Secret", purpose.SecretName(cluster)))
		}
	}
	if statusOf(object).DataSecretName != "" {
		return values
	}
	for _, name := range filesource.Secrets(*wished.install) {
		values = append(values, waker("Secret", name))
	}
	for _, name := range filesource.ConfigMaps(*wished.install) {
		values = append(values, waker("ConfigMap", name))
	}
	if wished.controller != nil && wished.controller.KineDataSourceSecret.Name != "" {
		values = append(values, waker("Secret", wished.controller.KineDataSourceSecret.Name))
	}
	if wished.worker != nil {
		return append(values,
			waker("Secret", contract.JoinInfoName(cluster)), waker("Secret", contract.CAName(cluster)))
	}
	return append(values, waker("ConfigMap", contract.InitLockName(cluster)), waker(controllersOf, cluster))
}

// configOf finds the config that a Machine or a MachinePool refers to.
func (r *Reconciler) configOf(_ context.Context, object client.Object) []ctrl.Request {
	var ref clusterv1.ContractVersionedObjectReference
	switch of := object.(type) {
	case *clusterv1.Machine:
		ref = of.Spec.Bootstrap.ConfigRef
	case *clusterv1.MachinePool:
		ref = of.Spec.Template.Spec.Bootstrap.ConfigRef
	}
	if ref.Kind != string(r.Kind) || ref.APIGroup != bootstrapv1.GroupVersion.Group {
		return nil
	}
	return []ctrl.Request{{NamespacedName: client.ObjectKey{Namespace: object.GetNamespace(), Name: ref.Name}}}
}

// wokenBy finds the configs that an event of an object of the kind matters to.
func (r *Reconciler) wokenBy(kind string) handler.MapFunc {
	return func(ctx context.Context, object client.Object) []ctrl.Request {
		return r.configs(ctx, object.GetNamespace(), waker(kind, object.GetName()))
	}
}

// configsOfOthers finds the configs that wait for a healthy controller, or for the end of the one that holds the lock.
func (r *Reconciler) configsOfOthers(ctx context.Context, machine client.Object) []ctrl.Request {
	return r.configs(ctx, machine.GetNamespace(), waker(controllersOf, machine.GetLabels()[clusterv1.ClusterNameLabel]))
}

// configs finds the configs with a value of the index.
func (r *Reconciler) configs(ctx context.Context, namespace, value string) []ctrl.Request {
	list := r.Kind.newList()
	err := r.Client.List(ctx, list, client.InNamespace(namespace), client.MatchingFields{wakersIndex: value})
	var requests []ctrl.Request
	if err == nil {
		err = meta.EachListItem(list, func(item runtime.Object) error {
			config, err := meta.Accessor(item)
			if err == nil {
				key := client.ObjectKey{Namespace: config.GetNamespace(), Name: config.GetName()}
				requests = append(requests, ctrl.Request{NamespacedName: key})
			}
			return err
		})
	}
	if err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "Listing configs", "kind", r.Kind, "namespace", namespace, "wokenBy", value)
		return nil
	}
	return requests
}

// metadataChanged lets through what may change without a new generation: the annotation that pauses, the owner, and the
// labels, which name the Cluster and the manager.
func metadataChanged() predicate.Funcs {
	return predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		before, after := e.ObjectOld, e.ObjectNew
		return hasPaused(before) != hasPaused(after) || !maps.Equal(before.GetLabels(), after.GetLabels()) ||
			!equality.Semantic.DeepEqual(before.GetOwnerReferences(), after.GetOwnerReferences())
	}}
}

func hasPaused(object client.Object) bool {
	_, paused := object.GetAnnotations()[clusterv1.PausedAnnotation]
	return paused
}

// clusterMoved spares the many updates of a Cluster's status that change nothing for a joining machine.
func clusterMoved() predicate.Funcs {
	return predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		before, okBefore := e.ObjectOld.(*clusterv1.Cluster)
		after, okAfter := e.ObjectNew.(*clusterv1.Cluster)
		return okBefore && okAfter && clusterFactsOf(before) != clusterFactsOf(after)
	}}
}

// clusterFacts are what a config waits for.
type clusterFacts struct {
	paused, provisioned, initialized bool
	endpoint                         clusterv1.APIEndpoint
}

func clusterFactsOf(cluster *clusterv1.Cluster) clusterFacts {
	return clusterFacts{
		paused:      cluster.Spec.Paused != nil && *cluster.Spec.Paused,
		provisioned: contract.InfrastructureProvisioned(cluster),
		initialized: contract.ControlPlaneInitialized(cluster),
		endpoint:    cluster.Spec.ControlPlaneEndpoint,
	}
}

func isController(object client.Object) bool {
	machine, ok := object.(*clusterv1.Machine)
	return ok && contract.IsControlPlaneMachine(machine)
}

// memberChanged spares the many updates of a Machine's status that change nothing for others. That a controller is gone
// matters to those who wait for the lock.
func memberChanged() predicate.Funcs {
	return predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		before, okBefore := e.ObjectOld.(*clusterv1.Machine)
		after, okAfter := e.ObjectNew.(*clusterv1.Machine)
		return okBefore && okAfter && !reflect.DeepEqual(memberFactsOf(before), memberFactsOf(after))
	}}
}

// memberFacts are what others wait for.
type memberFacts struct {
	health    map[string]metav1.ConditionStatus
	deleted   bool
	addresses clusterv1.MachineAddresses
}

func memberFactsOf(machine *clusterv1.Machine) memberFacts {
	health := map[string]metav1.ConditionStatus{}
	for _, condition := range []string{
		contract.APIServerHealthyCondition, contract.EtcdMemberHealthyCondition, contract.K0sControllerHealthyCondition,
	} {
		if reported := conditions.Get(machine, condition); reported != nil {
			health[condition] = reported.Status
		}
	}
	return memberFacts{
		health: health, deleted: !machine.DeletionTimestamp.IsZero(), addresses: machine.Status.Addresses,
	}
}
