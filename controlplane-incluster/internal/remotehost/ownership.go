// SPDX-License-Identifier: Apache-2.0

// Package remotehost implements spec.remoteHostCluster. It performs no I/O; package remote has the connections.
//
// All Secrets stay in the management cluster, and the host gets copies of those that pods
// need. All other child objects are on the host, where a ConfigMap owns them and records the UID of the Cluster. Nothing
// on the host is changed unless that UID matches, so a second management cluster can neither modify nor delete them.
package remotehost

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// Owner returns the ConfigMap that takes the place of the Cluster as the owner of the objects on a remote host.
func Owner(names desired.Names, cluster types.UID) *corev1.ConfigMap {
	owner := &corev1.ConfigMap{ObjectMeta: names.Meta(desired.RoleHost, names.Host())}
	owner.Data = map[string]string{state.KeyHostCluster: string(cluster)}
	owner.Finalizers = []string{contract.DataFinalizer}
	return owner
}

// PlanOwner creates the owner ConfigMap, or adopts an existing one.
func PlanOwner(s *state.State, p *plan.Plan) {
	owner := Owner(s.Names(), s.Cluster.UID)
	if live := s.Host.Owner; live != nil {
		p.AddWithEvent(plan.Required,
			plan.Eventf(plan.HostAdopted, "Adopted the objects on the host cluster: %s is set",
				controlplanev1.AdoptHostAnnotation),
			plan.OnHost{Action: plan.AdoptHostOwner{Live: live, Owner: owner}})
	} else {
		p.AddWithEvent(plan.Required, plan.Because("the host cluster needs it for this Cluster"),
			plan.OnHost{Action: plan.CreateHostOwner{Owner: owner}})
	}
	PlanAccess(s, p)
	p.Add(plan.Required, plan.PatchMetadata{Object: s.ControlPlane, RemoveAnnotation: controlplanev1.AdoptHostAnnotation},
		plan.ReconcileAgain{})
}

// PlanDeletion leaves the remaining objects to the host's garbage collector.
func PlanDeletion(s *state.State, p *plan.Plan, cause string) {
	if s.Host == nil {
		return
	}
	if owner := s.Host.Owner; s.HostStatus() == state.HostReady {
		p.AddWithEvent(plan.Required, plan.Because(cause),
			plan.OnHost{Action: plan.PatchMetadata{Object: owner, RemoveFinalizer: contract.DataFinalizer}},
			plan.OnHost{Action: plan.Delete{Object: owner}})
	}
	if s.Host.Access != nil {
		p.DeleteProtected(plan.Required, s.Host.Access, cause)
	}
}
