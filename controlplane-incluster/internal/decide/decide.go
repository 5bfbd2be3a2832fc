// SPDX-License-Identifier: Apache-2.0

// Package decide computes the plan for one reconcile from a snapshot. It performs no I/O and does not modify the snapshot.
//
// Each file decides one subject, and a problem with one subject never stops the maintenance of the others. A new
// control plane starts in the order of these dependencies:
//
//	CAs ─┬─ etcd certificates ── etcd
//	     ├─ Service address ── endpoint ─┬─ revision ── k0s Deployment ── API server responds ── initialized
//	     └───────────────────────────────┴─ kubeconfig, join information
//
// A hosted control plane never waits for infrastructure, because the infrastructure waits for its endpoint.
package decide

import (
	"slices"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/datastore"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/gateway"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/isolation"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/remotehost"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// Decide returns the plan for a snapshot. issuer generates keys and certificates, and is the only source of randomness.
func Decide(s *state.State, issuer pki.Issuer) *plan.Plan {
	p := plan.New()
	p.Requeue(backup.RecheckAfter(s))
	planCopiedKubeconfig(s, p)
	switch {
	case s.Cluster == nil && s.Deleting(): // The Cluster may not have been restored yet, so its data is retained.
		removeFinalizer(s, p)
	case s.Cluster == nil || len(s.Cluster.PauseCauses) > 0:
	case s.HostStatus() != state.HostReady:
		planWithoutHost(s, p)
	case s.Cluster.Successor != "" || s.Deleting() && !s.Cluster.Deleting:
		planHandover(s, p)
	case readyForDeletion(s):
		planDeletion(s, p)
	case s.CopyOf != "": // A copy would use the endpoint and the datastore of the original.
		gateway.ReleaseHosts(s, p, "it was copied and would take traffic from the original")
	default:
		if planProtection(s, p); planTakeover(s, p) {
			planChildren(s, p, issuer)
		}
	}
	return p
}

func planChildren(s *state.State, p *plan.Plan, issuer pki.Issuer) {
	store := datastore.For(s)
	remotehost.PlanCopies(s, p)
	planEncryption(s, p, issuer)
	planCertificates(s, p, issuer)
	planService(s, p)
	gateway.Plan(s, p)
	beforePods := len(p.Steps)
	backup.KeepRestores(s, p)
	// The identity comes before the datastore, whose pods read it to verify that they have the cluster's data.
	planIdentitySecret(s, p)
	planMonitoring(s, p)
	checkRollbackSpec(s, p, store)
	store.Plan(p, issuer)
	planManifests(s, p)
	planK0s(s, p, store, issuer)
	p.Steps = slices.Insert(p.Steps, beforePods, isolation.Steps(s, p.Deployment)...)
	planKubeconfig(s, p, issuer)
	planInfrastructure(s, p)
	backup.Plan(s, p)
	planInitialization(s, p, store)
	planClusterConfig(s, p)
	reportMonitoring(s, p)
}
