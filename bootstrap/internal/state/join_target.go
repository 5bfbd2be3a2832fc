// SPDX-License-Identifier: Apache-2.0

package state

import (
	"cmp"
	"net"
	"slices"
	"strconv"

	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

// JoinTarget returns the oldest healthy peer for a new controller to join through, or nil if there is none. A healthy
// peer whose deletion is blocked by the lifecycle hook is the fallback. An unhealthy peer is never used, because a failure
// during the join would leave a partially added etcd member.
func (s *State) JoinTarget() *clusterv1.Machine {
	for _, eligible := range []func(*clusterv1.Machine) bool{contract.IsHealthyMember, contract.IsLeavingMember} {
		for i := range s.Peers.Value {
			if peer := &s.Peers.Value[i]; eligible(peer) && len(s.UnhealthyConditions(peer)) == 0 {
				return peer
			}
		}
	}
	return nil
}

// UnhealthyConditions returns the types of the required health conditions that are not True on a peer.
func (s *State) UnhealthyConditions(peer *clusterv1.Machine) []string {
	required := []string{contract.APIServerHealthyCondition, contract.K0sControllerHealthyCondition}
	if k0sconfig.ManagesEtcd(s.ClusterConfig.Value) {
		required = append(required, contract.EtcdMemberHealthyCondition)
	}
	return slices.DeleteFunc(required, func(condition string) bool { return conditions.IsTrue(peer, condition) })
}

// JoinURL returns the URL of the k0s join API on the join target. Controllers already reach each other directly for etcd,
// and their certificates include those addresses. The control plane endpoint is used only if no address is known, because
// a load balancer may not forward the join port.
func (s *State) JoinURL() string {
	host := s.Cluster.Value.Spec.ControlPlaneEndpoint.Host
	if target := s.JoinTarget(); target != nil {
		host = cmp.Or(contract.JoinAddress(target), host)
	}
	return "https://" + net.JoinHostPort(host, strconv.Itoa(k0sconfig.JoinPort(s.ClusterConfig.Value)))
}
