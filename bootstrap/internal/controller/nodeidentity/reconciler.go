// SPDX-License-Identifier: Apache-2.0

// Package nodeidentity copies spec.providerID from a Machine to its Node, so that Cluster API can match the two in
// clusters without a cloud controller manager. An existing providerID is never changed.
//
// The Node is identified only by the label k0smotron.io/machine-name, which the kubelet sets when it registers.
package nodeidentity

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/events"
	"github.com/k0smotron/k0smotron/shared/workload"
)

const eventProviderIDSet = "ProviderIDSet"

// Reconciler copies the providerID of Machines to their Nodes.
type Reconciler struct {
	// Client reads the management cluster from a cache.
	Client client.Reader
	// Workload gives access to workload clusters.
	Workload workload.Clusters
	// FieldOwner is the field manager for writes to workload clusters.
	FieldOwner string
	// Recorder records Events on Machines.
	Recorder *events.Recorder
	// WatchFilter limits the controller to Machines with this value of the label cluster.x-k8s.io/watch-filter.
	WatchFilter string

	watcher nodeWatcher
}

// Reconcile sets the providerID on the Node of one Machine. It does not requeue if the Cluster is paused, the workload
// cluster is disconnected or the Node is missing, because each of these has a watch.
func (r *Reconciler) Reconcile(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
	machine := &clusterv1.Machine{}
	if err := r.Client.Get(ctx, request.NamespacedName, machine); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	if !needsIdentity(machine) || !contract.IsWatched(machine, r.WatchFilter) {
		return ctrl.Result{}, nil
	}
	err := r.reconcileNode(ctx, machine)
	if wait, ok := errors.AsType[*conditions.WaitError](err); ok {
		ctrl.LoggerFrom(ctx).V(1).Info("Waiting to set the providerID", "reason", wait.Reason, "message", wait.Message)
		return ctrl.Result{}, nil
	}
	return ctrl.Result{}, err
}

func (r *Reconciler) reconcileNode(ctx context.Context, machine *clusterv1.Machine) error {
	key := client.ObjectKey{Namespace: machine.Namespace, Name: machine.Spec.ClusterName}
	cluster, err := contract.GetCluster(ctx, r.Client, key)
	if err != nil {
		return err
	}
	if isPaused(cluster, machine) {
		return nil
	}
	if err := r.watchNodes(ctx, key); err != nil {
		return err
	}
	nodes, err := r.Workload.Client(ctx, key)
	if err != nil {
		return err
	}
	node, err := findNode(ctx, nodes, machine.Name)
	if err != nil || node == nil || node.Spec.ProviderID != "" {
		return err
	}
	return r.setProviderID(ctx, nodes, node, machine)
}

func (r *Reconciler) setProviderID(
	ctx context.Context, nodes client.Client, node *corev1.Node, machine *clusterv1.Machine,
) error {
	after := node.DeepCopy()
	after.Spec.ProviderID = machine.Spec.ProviderID
	if err := apply.New(nodes, r.FieldOwner).PatchSpec(ctx, node, after); err != nil {
		return fmt.Errorf("setting providerID of Node %s: %w", node.Name, err)
	}
	r.Recorder.Normal(ctx, machine, eventProviderIDSet,
		fmt.Sprintf("Set providerID %s on Node %s, which registered without one", machine.Spec.ProviderID, node.Name),
		"node", node.Name, "providerID", machine.Spec.ProviderID)
	return nil
}

// findNode returns the Machine's Node, or nil unless exactly one Node matches. It does not choose among several Nodes,
// because a providerID cannot be changed once it is set.
func findNode(ctx context.Context, nodes client.Reader, machine string) (*corev1.Node, error) {
	list := &corev1.NodeList{}
	label := client.MatchingLabels{contract.MachineNameLabel: contract.MachineNameValue(machine)}
	if err := nodes.List(ctx, list, label); err != nil {
		return nil, fmt.Errorf("listing Nodes: %w", err)
	}
	if len(list.Items) > 1 {
		ctrl.LoggerFrom(ctx).Info("Cannot set the providerID because several Nodes match the Machine; delete the stale Nodes",
			"label", contract.MachineNameLabel, "nodes", len(list.Items))
	}
	if len(list.Items) != 1 {
		return nil, nil //nolint:nilnil // A missing Node is not an error.
	}
	return &list.Items[0], nil
}
