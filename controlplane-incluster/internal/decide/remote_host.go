// SPDX-License-Identifier: Apache-2.0

package decide

import (
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/remotehost"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
)

// planWithoutHost applies while the host is unreachable or the Cluster does not own the objects on it.
func planWithoutHost(s *state.State, p *plan.Plan) {
	token := s.HostAdoptionToken()
	p.Add(plan.Required, plan.StopProbing{}) // A probe would mistake new pods for those of a copy.
	switch skipped := s.DeletionSkipsHost(); {
	case skipped && (!s.Cluster.Deleting || s.Cluster.Successor != ""):
		planHandover(s, p)
	case skipped && readyForDeletion(s):
		planDeletion(s, p)
	case s.Deleting():
	case s.CheckRecreatedSpec() != nil:
		planTakeover(s, p)
	case s.HostStatus() == state.HostUnused && s.Host.Access == nil:
		planProtection(s, p)
		remotehost.PlanAccess(s, p)
		p.Add(plan.Required, plan.ReconcileAgain{})
	case s.HostStatus() == state.HostUnused, token != "" && token == s.Annotation(controlplanev1.AdoptHostAnnotation):
		planProtection(s, p)
		remotehost.PlanOwner(s, p)
	}
}
