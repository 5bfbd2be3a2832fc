// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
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
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/manager"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/reconciliation"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// The manager needs Secrets in all namespaces because bootstrap data, join tokens, join information and file sources are
// in the namespace of the Machine. It caches only Secrets with the cluster name label. The only ConfigMap that it writes
// is the init lock.
//
// +kubebuilder:rbac:groups=bootstrap.cluster.x-k8s.io,resources=k0sworkerconfigs;k0scontrollerconfigs,verbs=get;list;watch
// +kubebuilder:rbac:groups=bootstrap.cluster.x-k8s.io,resources=k0sworkerconfigs/status;k0scontrollerconfigs/status,verbs=patch
// +kubebuilder:rbac:groups=bootstrap.cluster.x-k8s.io,resources=k0sworkerconfigs/finalizers;k0scontrollerconfigs/finalizers,verbs=update
// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=clusters;machines;machinepools,verbs=get;list;watch
// +kubebuilder:rbac:groups="",resources=secrets,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups="",resources=configmaps,verbs=get;list;watch;create;patch;delete
// +kubebuilder:rbac:groups="",resources=events,verbs=create

// SetupWithManager registers the controller. It watches configs, their owners and Clusters, labeled Secrets and
// ConfigMaps, and workload cluster connections. For K0sControllerConfigs, it also watches the other control plane Machines.
func (r *Reconciler) SetupWithManager(
	ctx context.Context, mgr ctrl.Manager, connections *workload.Cache, options controller.Options,
) error {
	if err := mgr.GetFieldIndexer().IndexField(ctx, r.Kind.NewObject(), dependencyIndex, dependenciesOf); err != nil {
		return fmt.Errorf("indexing %ss: %w", r.Kind, err)
	}
	name := strings.ToLower(string(r.Kind))
	watches := ctrl.NewControllerManagedBy(mgr).
		Named(name).
		For(r.Kind.NewObject(), builder.WithPredicates(
			predicates.ResourceHasFilterLabel(mgr.GetScheme(), mgr.GetLogger(), r.WatchFilter),
			predicate.Or(predicate.GenerationChangedPredicate{}, metadataChanged()),
		)).
		WatchesRawSource(manager.Watch(mgr.GetCache(), &corev1.Secret{}, r.ownerOf)).
		Watches(&clusterv1.Machine{}, handler.EnqueueRequestsFromMapFunc(r.configOf)).
		Watches(&clusterv1.Cluster{}, handler.EnqueueRequestsFromMapFunc(r.dependentsOf(clusterv1.ClusterKind).ForObjects),
			builder.WithPredicates(clusterChanged())).
		WatchesRawSource(manager.Watch(mgr.GetCache(), &corev1.Secret{}, r.dependentsOf("Secret"))).
		WatchesRawSource(manager.Watch(mgr.GetCache(), &corev1.ConfigMap{}, r.dependentsOf("ConfigMap"))).
		WatchesRawSource(connections.Source(r.dependentsOf(clusterv1.ClusterKind).ForObjects)).
		WithOptions(options)
	if r.Kind == state.Controller {
		watches = watches.Watches(&clusterv1.Machine{}, handler.EnqueueRequestsFromMapFunc(r.configsOfPeers),
			builder.WithPredicates(predicate.NewPredicateFuncs(isController), memberChanged()))
	} else {
		watches = watches.Watches(&clusterv1.MachinePool{}, handler.EnqueueRequestsFromMapFunc(r.configOf))
	}
	started, err := watches.Build(reconciliation.RequeueOnConflict(r))
	if err != nil {
		return fmt.Errorf("setting up the %s controller: %w", r.Kind, err)
	}
	r.watcher = started
	return nil
}

// watchNodes watches the Nodes of a workload cluster for failure reports. It does nothing if the watch already exists.
func (r *Reconciler) watchNodes(ctx context.Context, cluster client.ObjectKey) error {
	return r.Workload.Watch(ctx, cluster, clustercache.NewWatcher(clustercache.WatcherOptions{
		Name:         strings.ToLower(string(r.Kind)) + "-nodes",
		Watcher:      r.watcher,
		Kind:         &corev1.Node{},
		EventHandler: handler.EnqueueRequestsFromMapFunc(r.configsOfNode(cluster)),
		Predicates:   []predicate.TypedPredicate[client.Object]{failureChanged()},
	}))
}

// configsOfNode maps a Node to the config of the Machine in its machine name label.
func (r *Reconciler) configsOfNode(cluster client.ObjectKey) handler.MapFunc {
	return func(ctx context.Context, node client.Object) []ctrl.Request {
		list := &clusterv1.MachineList{}
		ofCluster := client.MatchingLabels{clusterv1.ClusterNameLabel: cluster.Name}
		if err := r.Client.List(ctx, list, client.InNamespace(cluster.Namespace), ofCluster); err != nil {
			ctrl.LoggerFrom(ctx).Error(err, "Failed to list Machines", "Cluster", cluster)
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

// failureChanged accepts only Node events that add, change or remove a failure report.
func failureChanged() predicate.Funcs {
	failure := func(node client.Object) string { return node.GetAnnotations()[bootstrapdata.ErrorAnnotation] }
	return predicate.Funcs{
		CreateFunc: func(e event.CreateEvent) bool { return failure(e.Object) != "" },
		DeleteFunc: func(e event.DeleteEvent) bool { return failure(e.Object) != "" },
		UpdateFunc: func(e event.UpdateEvent) bool { return failure(e.ObjectOld) != failure(e.ObjectNew) },
	}
}

// dependencyIndex indexes configs by the objects that they depend on.
const dependencyIndex = "dependencies"

// controlPlaneMachines is a pseudo-kind in dependencyIndex that represents all control plane Machines of a cluster.
const controlPlaneMachines = "ControlPlaneMachines"

// dependencyKey returns the index value for an object in the config's namespace.
func dependencyKey(kind, name string) string { return kind + "/" + name }

// dependenciesOf returns the index values of a config. Every config depends on its Cluster, and a controller config also
// on the certificates. While its bootstrap data can still change, a config also depends on the inputs of that data.
func dependenciesOf(object client.Object) []string {
	spec := state.SpecOf(object)
	if spec.Install == nil {
		return nil
	}
	cluster := object.GetLabels()[clusterv1.ClusterNameLabel]
	values := []string{
		dependencyKey(clusterv1.ClusterKind, cluster),
		// After a restore, the config's own Secrets have no owner reference.
		dependencyKey("Secret", object.GetName()), dependencyKey("Secret", jointoken.RecordName(object.GetName())),
	}
	if spec.Controller != nil {
		for _, purpose := range pki.Purposes() {
			values = append(values, dependencyKey("Secret", purpose.SecretName(cluster)))
		}
	}
	ofPool := slices.ContainsFunc(object.GetOwnerReferences(), func(ref metav1.OwnerReference) bool {
		return ref.Kind == state.MachinePoolKind
	})
	if state.StatusOf(object).DataSecretName != "" && !ofPool {
		return values
	}
	for _, name := range filesource.Secrets(*spec.Install) {
		values = append(values, dependencyKey("Secret", name))
	}
	for _, name := range filesource.ConfigMaps(*spec.Install) {
		values = append(values, dependencyKey("ConfigMap", name))
	}
	if spec.Controller != nil && spec.Controller.KineDataSourceSecret.Name != "" {
		values = append(values, dependencyKey("Secret", spec.Controller.KineDataSourceSecret.Name))
	}
	if spec.Worker != nil {
		return append(values,
			dependencyKey("Secret", contract.JoinInfoName(cluster)), dependencyKey("Secret", contract.CAName(cluster)))
	}
	return append(
		values,
		dependencyKey("ConfigMap", state.InitLockName(cluster)),
		dependencyKey(controlPlaneMachines, cluster),
	)
}

// configOf maps a Machine or MachinePool to its bootstrap config.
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

// ownerOf maps a Secret to the config that controls it.
func (r *Reconciler) ownerOf(_ context.Context, secret manager.Header) []ctrl.Request {
	owner := manager.ControllerOf(secret)
	if owner == nil || owner.Kind != string(r.Kind) {
		return nil
	}
	return []ctrl.Request{{NamespacedName: client.ObjectKey{Namespace: secret.GetNamespace(), Name: owner.Name}}}
}

// dependentsOf maps an object of the given kind to the configs that depend on it.
func (r *Reconciler) dependentsOf(kind string) manager.MapFunc {
	return func(ctx context.Context, object manager.Header) []ctrl.Request {
		return r.configs(ctx, object.GetNamespace(), dependencyKey(kind, object.GetName()))
	}
}

// configsOfPeers maps a control plane Machine to the configs that may be waiting for a healthy controller or the init lock.
func (r *Reconciler) configsOfPeers(ctx context.Context, machine client.Object) []ctrl.Request {
	return r.configs(
		ctx,
		machine.GetNamespace(),
		dependencyKey(controlPlaneMachines, machine.GetLabels()[clusterv1.ClusterNameLabel]),
	)
}

// configs returns a request for each config with the given value in dependencyIndex.
func (r *Reconciler) configs(ctx context.Context, namespace, value string) []ctrl.Request {
	list := r.Kind.NewList()
	err := r.Client.List(ctx, list, client.InNamespace(namespace), client.MatchingFields{dependencyIndex: value})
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
		ctrl.LoggerFrom(ctx).Error(err, "Failed to list configs", "kind", r.Kind, "namespace", namespace, "dependency", value)
		return nil
	}
	return requests
}

// metadataChanged accepts the relevant updates that do not increment the generation: changes to the paused annotation, the
// owner references and the labels.
func metadataChanged() predicate.Funcs {
	return predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		before, after := e.ObjectOld, e.ObjectNew
		return state.HasPausedAnnotation(before) != state.HasPausedAnnotation(after) ||
			!maps.Equal(before.GetLabels(), after.GetLabels()) ||
			!equality.Semantic.DeepEqual(before.GetOwnerReferences(), after.GetOwnerReferences())
	}}
}

// clusterChanged ignores Cluster updates that do not affect a config.
func clusterChanged() predicate.Funcs {
	return predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		before, okBefore := e.ObjectOld.(*clusterv1.Cluster)
		after, okAfter := e.ObjectNew.(*clusterv1.Cluster)
		return okBefore && okAfter && clusterFieldsOf(before) != clusterFieldsOf(after)
	}}
}

// clusterFields are the Cluster fields that affect a config.
type clusterFields struct {
	paused, provisioned, initialized bool
	endpoint                         clusterv1.APIEndpoint
}

func clusterFieldsOf(cluster *clusterv1.Cluster) clusterFields {
	return clusterFields{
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

// memberChanged ignores Machine updates that do not affect other controllers. It accepts deletions, which can free the
// init lock.
func memberChanged() predicate.Funcs {
	return predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		before, okBefore := e.ObjectOld.(*clusterv1.Machine)
		after, okAfter := e.ObjectNew.(*clusterv1.Machine)
		return okBefore && okAfter && !reflect.DeepEqual(memberFieldsOf(before), memberFieldsOf(after))
	}}
}

// memberFields are the Machine fields that affect the configs of other controllers.
type memberFields struct {
	health    map[string]metav1.ConditionStatus
	deleted   bool
	addresses clusterv1.MachineAddresses
}

func memberFieldsOf(machine *clusterv1.Machine) memberFields {
	health := map[string]metav1.ConditionStatus{}
	for _, condition := range []string{
		contract.APIServerHealthyCondition, contract.EtcdMemberHealthyCondition, contract.K0sControllerHealthyCondition,
	} {
		if reported := conditions.Get(machine, condition); reported != nil {
			health[condition] = reported.Status
		}
	}
	return memberFields{
		health: health, deleted: !machine.DeletionTimestamp.IsZero(), addresses: machine.Status.Addresses,
	}
}
