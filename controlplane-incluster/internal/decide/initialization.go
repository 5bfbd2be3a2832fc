// SPDX-License-Identifier: Apache-2.0

package decide

import (
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/datastore"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/identity"
)

// planInitialization records the identity of the cluster once the API server has responded through the endpoint.
func planInitialization(s *state.State, p *plan.Plan, store datastore.Datastore) {
	const condition = controlplanev1.InitializedCondition
	if s.Initialized() {
		recorded := s.Identity
		if p.Encryption.Ready() {
			recorded.EncryptionKeys = p.Encryption.Keys.Names()
		}
		// Replacing the control plane with its original manifest removes the annotation and the endpoint.
		if s.Annotation(identity.Annotation) == "" || !s.ControlPlane.Spec.ControlPlaneEndpoint.IsValid() ||
			len(recorded.EncryptionKeys) != len(s.Identity.EncryptionKeys) {
			p.Add(condition, plan.Initialize{Identity: recorded})
		}
		return
	}
	if blocker := initializationBlocker(s, p, store); blocker != "" {
		p.Block(condition, controlplanev1.NotInitializedReason, blocker)
		return
	}
	recorded := identity.For(s.ClusterMeta())
	recorded.Storage, recorded.Keys, recorded.Endpoint = s.Probe.Storage, identity.Fingerprints(
		p.Pairs,
	), p.Endpoint.Endpoint
	if prefix := store.Connection().Prefix; prefix != recorded.KeyPrefix(s.Names().Cluster) {
		recorded.Prefix = prefix
	}
	p.AddWithEvent(condition, plan.Eventf(plan.Initialized, "The API server responded at %s", recorded.Endpoint.URL()),
		plan.Initialize{Identity: recorded})
}

// initializationBlocker explains why the identity cannot be recorded yet, or returns "".
func initializationBlocker(s *state.State, p *plan.Plan, store datastore.Datastore) string {
	switch record := s.Backup.Record; {
	case p.Endpoint.WaitingFor != "": // A successful probe may have used an earlier address.
		return "Waiting for " + p.Endpoint.WaitingFor
	case s.Probe.Route.Reason != "": // Initialization makes the host names immutable.
		return "Waiting for the gateway to route " + s.Probe.Route.Address + " to the control plane"
	case !s.Probe.OK() && s.Probe.Message != "":
		return "Waiting for the API server to respond at " + p.Endpoint.Endpoint.URL() + ": " + s.Probe.Message
	case !s.Probe.OK():
		return "Waiting for a control plane pod to become ready"
	case store.Requirements().ManagedEtcd && !s.AnyMember((*state.Member).Ready): // The probe predates an etcd failure.
		return "Waiting for etcd to become ready"
	case backup.WaitingForRecord(s) && s.Backup.RecordErr != nil:
		return "Cannot read the cluster's identity from the existing etcd data: " + s.Backup.RecordErr.Error()
	case backup.WaitingForRecord(s):
		return "Waiting to read the cluster's identity from the existing etcd data"
	case record != nil && record.Storage != "" && record.Storage != s.Probe.Storage:
		return "The API server does not serve the data of the restored snapshot"
	}
	return ""
}

// planInfrastructure marks an InfraCluster that is delegated to this provider as provisioned. In a standalone Cluster,
// the control plane takes the place of the InfraCluster, because Cluster API never reports a Cluster without one as Available.
func planInfrastructure(s *state.State, p *plan.Plan) {
	if c := s.Cluster; c.Standalone && c.Initialized && !c.Deleting && c.InfrastructureName != s.ControlPlane.Name {
		p.AddWithEvent(controlplanev1.InitializedCondition, plan.Eventf(plan.InfrastructureRefSet,
			"Set spec.infrastructureRef of Cluster %s to this control plane: the Cluster has no infrastructure", c.Name),
			plan.SetInfrastructureRef{})
	}
	if infra := s.Cluster.Infrastructure; infra != nil {
		p.AddWithEvent(controlplanev1.InitializedCondition,
			plan.Eventf(plan.InfrastructureProvisioned, "Marked %s %s as provisioned: it is managed by k0smotron",
				infra.GetKind(), infra.GetName()),
			plan.ProvisionInfrastructure{Object: infra, Endpoint: s.Identity.Endpoint})
	}
}
