// SPDX-License-Identifier: Apache-2.0

package decide

import (
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
)

// planClusterConfig applies the cluster-wide k0s configuration when the spec or the live ClusterConfig has changed.
func planClusterConfig(s *state.State, p *plan.Plan) {
	const condition = controlplanev1.ConfigurationAppliedCondition
	if p.Config == nil {
		return
	}
	if desired.IsStrict(s.ControlPlane.Spec.ControlPlaneSettings) {
		planStaticConfig(s, p)
		return
	}
	hash, err := clusterconfig.DesiredHash(p.Config.ClusterWide, s.Identity.Storage)
	if err != nil {
		p.Failed[condition] = err
		return
	}
	applied := clusterconfig.Record.Get(s.ControlPlane)
	step := clusterconfig.Next(clusterconfig.Observation{
		Applied: applied, Desired: hash, Live: s.Probe.ConfigHash, Status: s.ConfigStatus, Now: s.Now,
	})
	p.ConfigReconciled = step == clusterconfig.Done
	// Machines are waiting for the initialization status. Publish it before making a request that may be slow.
	if !s.Probe.OK() || !s.Initialized() || !s.ControlPlane.Initialized() {
		return
	}
	switch step {
	case clusterconfig.Update, clusterconfig.Repair:
		cause := "the desired configuration is new or has changed"
		if step == clusterconfig.Repair {
			cause = "it was modified or deleted in the workload cluster"
		}
		p.AddWithEvent(condition, plan.Eventf(plan.ClusterConfigApplied, "Applied the k0s ClusterConfig: %s", cause),
			plan.ApplyClusterConfig{Config: p.Config.ClusterWide, Hash: hash})
		p.Requeue(clusterconfig.PollInterval)
	case clusterconfig.Confirm:
		applied.Reconciled = true
		p.Add(condition, plan.PatchMetadata{Object: s.ControlPlane, SetAnnotations: map[string]string{
			clusterconfig.Record.Key: clusterconfig.Record.Encode(applied),
		}}, plan.ReconcileAgain{})
	case clusterconfig.Poll:
		p.Requeue(clusterconfig.PollInterval)
	case clusterconfig.Done, clusterconfig.Wait:
	}
}

// planStaticConfig replaces planClusterConfig in Strict mode, where the rollout applies all of the k0s configuration.
func planStaticConfig(s *state.State, p *plan.Plan) {
	p.ConfigReconciled = p.Deployment != nil && rolloutComplete(s, p)
	if s.HasAnnotation(clusterconfig.Record.Key) {
		p.Add(
			controlplanev1.ConfigurationAppliedCondition,
			plan.PatchMetadata{
				Object:           s.ControlPlane,
				RemoveAnnotation: clusterconfig.Record.Key,
			},
			plan.ReconcileAgain{},
		)
	}
}
