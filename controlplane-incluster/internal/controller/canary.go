// SPDX-License-Identifier: Apache-2.0

package controller

import (
	appsv1 "k8s.io/api/apps/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
)

// tryEtcd lets a changed template start beside the etcd that works before it replaces it: there is one member, and a pod that
// does not start would take the API away.
func tryEtcd(s *state, p *plan, rendering desired.Etcd, live, wanted *appsv1.StatefulSet) error {
	const part = controlplanev1.EtcdClusterHealthyCondition
	switch {
	case s.identity.IsZero() || live == nil || desired.SameTemplate(live, wanted):
		if s.canary != nil {
			p.remove(part, s.canary)
		}
		return nil
	case desired.CanaryReady(s.canary, wanted):
		return nil
	}
	p.canary = rendering.Canary(wanted, s.etcdVolume)
	p.apply(part, p.canary)
	return rendering.KeepTemplate(live, wanted)
}

// etcdRolloutDue tells whether the user wants etcd rolled out anew. For k0s that is over by the time that the canary is ready.
func etcdRolloutDue(s *state) bool {
	tried := s.canary != nil && desired.CanaryForcesRollout(s.canary) && !s.controlPlane.Spec.Rollout.After.IsZero()
	return tried || rolloutDue(s)
}
