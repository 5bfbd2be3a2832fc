// SPDX-License-Identifier: Apache-2.0

package nodeidentity

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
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
	"sigs.k8s.io/controller-runtime/pkg/source"

	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/reconciliation"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// name identifies the controller in metrics and watches.
const name = "nodeidentity"

// nodeWatcher is the part of the controller that the workload cache uses to add watches.
type nodeWatcher interface {
	Watch(src source.TypedSource[ctrl.Request]) error
}

// +kubebuilder:rbac:groups=cluster.x-k8s.io,resources=clusters;machines,verbs=get;list;watch

// SetupWithManager registers the controller. It watches Machines, Clusters and workload cluster connections.
func (r *Reconciler) SetupWithManager(
	mgr ctrl.Manager, connections *workload.Cache, options controller.Options,
) error {
	started, err := ctrl.NewControllerManagedBy(mgr).
		Named(name).
		For(&clusterv1.Machine{}, builder.WithPredicates(
			predicates.ResourceHasFilterLabel(mgr.GetScheme(), mgr.GetLogger(), r.WatchFilter),
			predicate.NewPredicateFuncs(machineNeedsIdentity),
		)).
		Watches(&clusterv1.Cluster{}, handler.EnqueueRequestsFromMapFunc(r.machinesOfCluster),
			builder.WithPredicates(unpaused())).
		WatchesRawSource(connections.Source(r.machinesOfCluster)).
		WithOptions(options).
		Build(reconciliation.RequeueOnConflict(r))
	if err != nil {
		return fmt.Errorf("setting up controller %s: %w", name, err)
	}
	r.watcher = started
	return nil
}

func machineNeedsIdentity(object client.Object) bool {
	machine, ok := object.(*clusterv1.Machine)
	return ok && needsIdentity(machine)
}

// unpaused accepts only updates that unpause a Cluster.
func unpaused() predicate.Funcs {
	paused := func(object client.Object) bool {
		cluster, ok := object.(*clusterv1.Cluster)
		return ok && cluster.Spec.Paused != nil && *cluster.Spec.Paused
	}
	return predicate.Funcs{
		CreateFunc:  func(event.CreateEvent) bool { return false },
		DeleteFunc:  func(event.DeleteEvent) bool { return false },
		GenericFunc: func(event.GenericEvent) bool { return false },
		UpdateFunc:  func(e event.UpdateEvent) bool { return paused(e.ObjectOld) && !paused(e.ObjectNew) },
	}
}

// watchNodes watches the Nodes of a workload cluster. It does nothing if the watch already exists.
func (r *Reconciler) watchNodes(ctx context.Context, cluster client.ObjectKey) error {
	return r.Workload.Watch(ctx, cluster, clustercache.NewWatcher(clustercache.WatcherOptions{
		Name:         name + "-nodes",
		Watcher:      r.watcher,
		Kind:         &corev1.Node{},
		EventHandler: handler.EnqueueRequestsFromMapFunc(r.machinesOfNode(cluster)),
		Predicates:   []predicate.TypedPredicate[client.Object]{predicate.NewPredicateFuncs(nodeLacksIdentity)},
	}))
}

// nodeLacksIdentity reports whether a labeled Node has no providerID. It filters out the heartbeats of all other Nodes.
func nodeLacksIdentity(object client.Object) bool {
	node, ok := object.(*corev1.Node)
	return ok && node.Spec.ProviderID == "" && node.Labels[contract.MachineNameLabel] != ""
}

func (r *Reconciler) machinesOfNode(cluster client.ObjectKey) handler.MapFunc {
	return func(ctx context.Context, node client.Object) []ctrl.Request {
		value := node.GetLabels()[contract.MachineNameLabel]
		return r.machines(ctx, cluster, func(machine *clusterv1.Machine) bool {
			return contract.MachineNameValue(machine.Name) == value
		})
	}
}

func (r *Reconciler) machinesOfCluster(ctx context.Context, cluster client.Object) []ctrl.Request {
	return r.machines(ctx, client.ObjectKeyFromObject(cluster), needsIdentity)
}

func (r *Reconciler) machines(
	ctx context.Context, cluster client.ObjectKey, matches func(*clusterv1.Machine) bool,
) []ctrl.Request {
	list := &clusterv1.MachineList{}
	label := client.MatchingLabels{clusterv1.ClusterNameLabel: cluster.Name}
	if err := r.Client.List(ctx, list, client.InNamespace(cluster.Namespace), label); err != nil {
		ctrl.LoggerFrom(ctx).Error(err, "Failed to list Machines", "Cluster", cluster)
		return nil
	}
	var requests []ctrl.Request
	for i := range list.Items {
		if matches(&list.Items[i]) {
			requests = append(requests, ctrl.Request{NamespacedName: client.ObjectKeyFromObject(&list.Items[i])})
		}
	}
	return requests
}
