// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/cluster-api/util"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	infrav1 "github.com/k0smotron/k0smotron/e2e/infra/api/v1beta2"
	"github.com/k0smotron/k0smotron/e2e/lab/balancer"
)

// reconcileLoadBalancer ensures a load balancer whose backends are the current control plane machines. The load
// balancer runs its own health checks.
func (r *ClusterReconciler) reconcileLoadBalancer(ctx context.Context, s *clusterScope) error {
	machines := &infrav1.LabMachineList{}
	if err := r.Client.List(ctx, machines, client.InNamespace(s.cluster.Namespace), client.HasLabels{
		clusterv1.MachineControlPlaneLabel,
	}, client.MatchingLabels{clusterv1.ClusterNameLabel: s.cluster.Name}); err != nil {
		return fmt.Errorf("listing control plane LabMachines: %w", err)
	}
	spec := balancer.Spec{Name: balancerName(s.labCluster), Backends: backends(machines.Items)}
	for _, port := range s.labCluster.Spec.LoadBalancer.Ports {
		spec.Ports = append(spec.Ports, uint16(port))
	}
	state, err := r.Host.EnsureBalancer(ctx, spec)
	if err != nil {
		return fmt.Errorf("ensuring the load balancer: %w", err)
	}
	s.labCluster.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{
		Host: state.Address.String(), Port: s.labCluster.Spec.LoadBalancer.Ports[0],
	}
	s.labCluster.Status.Initialization.Provisioned = new(true)
	markReady(s.labCluster)
	return nil
}

// balancerName returns <namespace>.<name>, which is unique because a namespace cannot contain a dot.
func balancerName(labCluster *infrav1.LabCluster) string {
	return labCluster.Namespace + "." + labCluster.Name
}

// backends returns the sorted addresses of the machines that are not being deleted.
func backends(machines []infrav1.LabMachine) []netip.Addr {
	var addresses []netip.Addr
	for i := range machines {
		if !machines[i].DeletionTimestamp.IsZero() {
			continue
		}
		for _, address := range machines[i].Status.Addresses {
			parsed, err := netip.ParseAddr(address.Address)
			if address.Type == clusterv1.MachineInternalIP && err == nil {
				addresses = append(addresses, parsed)
			}
		}
	}
	slices.SortFunc(addresses, netip.Addr.Compare)
	return addresses
}

func (r *ClusterReconciler) reconcileDelete(ctx context.Context, labCluster *infrav1.LabCluster) error {
	if !controllerutil.ContainsFinalizer(labCluster, infrav1.ClusterFinalizer) {
		return nil
	}
	markNotReady(labCluster, infrav1.DeletingReason, "Removing the load balancer")
	if err := r.Host.RemoveBalancer(ctx, balancerName(labCluster)); err != nil {
		return fmt.Errorf("removing the load balancer: %w", err)
	}
	controllerutil.RemoveFinalizer(labCluster, infrav1.ClusterFinalizer)
	return nil
}

// labMachineToLabCluster maps a control plane LabMachine to its LabCluster.
func (r *ClusterReconciler) labMachineToLabCluster(ctx context.Context, object client.Object) []ctrl.Request {
	labels := object.GetLabels()
	name := labels[clusterv1.ClusterNameLabel]
	if _, isControlPlane := labels[clusterv1.MachineControlPlaneLabel]; !isControlPlane || name == "" {
		return nil
	}
	cluster, err := util.GetClusterByName(ctx, r.Client, object.GetNamespace(), name)
	if err != nil || cluster.Spec.InfrastructureRef.Kind != "LabCluster" {
		return nil // The periodic requeue makes up for a missed event.
	}
	key := client.ObjectKey{Namespace: cluster.Namespace, Name: cluster.Spec.InfrastructureRef.Name}
	return []ctrl.Request{{NamespacedName: key}}
}
