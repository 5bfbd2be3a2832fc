// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

// memberToJoin is the oldest Machine that is healthy, or, where none is, the oldest that is healthy as long as it is held
// back from its deletion; nil when there is neither. A member that is about to fail would leave a joiner half in.
func memberToJoin(others []clusterv1.Machine, needed []string) *clusterv1.Machine {
	for _, fits := range []func(*clusterv1.Machine) bool{contract.IsHealthyMember, contract.IsLeavingMember} {
		for i := range others {
			if fits(&others[i]) && len(unhealthy(&others[i], needed)) == 0 {
				return &others[i]
			}
		}
	}
	return nil
}

// otherControllers are the Machines of the cluster's other controllers, oldest first.
func otherControllers(ctx context.Context, from client.Reader, machine owner) ([]clusterv1.Machine, error) {
	list := &clusterv1.MachineList{}
	ofCluster := client.MatchingLabels{clusterv1.ClusterNameLabel: machine.cluster}
	err := from.List(ctx, list, client.InNamespace(machine.GetNamespace()), ofCluster,
		client.HasLabels{clusterv1.MachineControlPlaneLabel})
	if err != nil {
		return nil, fmt.Errorf("listing Machines of controllers: %w", err)
	}
	others := slices.DeleteFunc(list.Items, func(other clusterv1.Machine) bool { return other.UID == machine.GetUID() })
	slices.SortFunc(others, func(a, b clusterv1.Machine) int {
		if order := a.CreationTimestamp.Compare(b.CreationTimestamp.Time); order != 0 {
			return order
		}
		return strings.Compare(a.Name, b.Name)
	})
	return others, nil
}

// healthOf are the conditions that a member of such a cluster must have.
func healthOf(document map[string]any) []string {
	needed := []string{contract.APIServerHealthyCondition, contract.K0sControllerHealthyCondition}
	if k0sconfig.ManagesEtcd(document) {
		needed = append(needed, contract.EtcdMemberHealthyCondition)
	}
	return needed
}

// unhealthy are the needed conditions that are not True.
func unhealthy(machine *clusterv1.Machine, needed []string) []string {
	return slices.DeleteFunc(slices.Clone(needed), func(condition string) bool {
		return conditions.IsTrue(machine, condition)
	})
}

// awaited says which Machines are not what is needed, and why.
func awaited(others []clusterv1.Machine, needed []string) string {
	const text = "waiting for a healthy controller to join"
	if len(others) == 0 {
		return text + ": the Cluster has no other Machine of a controller"
	}
	reasons := make([]string, 0, len(others))
	for i := range others {
		reasons = append(reasons, "Machine "+others[i].Name+" "+lacking(&others[i], needed))
	}
	return text + ": " + strings.Join(reasons, "; ")
}

func lacking(machine *clusterv1.Machine, needed []string) string {
	if !machine.DeletionTimestamp.IsZero() {
		return "is being deleted"
	}
	lacks := unhealthy(machine, needed)
	for i, condition := range lacks {
		status := metav1.ConditionUnknown
		if reported := conditions.Get(machine, condition); reported != nil {
			status = reported.Status
		}
		lacks[i] = condition + "=" + string(status)
	}
	return "has " + strings.Join(lacks, ", ")
}

// joinURL leads to the k0s API of a healthy member. Members reach each other at their etcd peer addresses anyway, and the
// member's certificate names them; the endpoint of the Cluster, which may be a load balancer without that port, is used
// only when no address is known.
func (s *state) joinURL() string {
	host := s.cluster.value.Spec.ControlPlaneEndpoint.Host
	if member := memberToJoin(s.others.value, healthOf(s.document.value)); member != nil {
		host = cmp.Or(contract.JoinAddress(member), host)
	}
	return "https://" + net.JoinHostPort(host, strconv.Itoa(k0sconfig.JoinPort(s.document.value)))
}
