// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

const (
	configPollInterval = 2 * time.Second
	// configPollTimeout limits the polling. k0s normally reconciles a ClusterConfig within seconds.
	configPollTimeout = 2 * time.Minute
)

// planClusterConfig applies the cluster-wide k0s configuration when the spec or the live ClusterConfig has changed.
// [contract.AppliedConfigAnnotation] records "<desired hash>/<live hash>" after the apply, and gets a suffix once k0s
// has reconciled the configuration, so that an idle control plane needs no further requests.
func planClusterConfig(s *state.State, p *plan.Plan) {
	const condition = controlplanev1.ConfigurationAppliedCondition
	if p.Config == nil {
		return
	}
	if desired.IsStrict(s.ControlPlane.Spec.ControlPlaneSettings) {
		planStaticConfig(s, p)
		return
	}
	// The hash includes the storage, because a reinitialized cluster has lost its ClusterConfig.
	hash, err := k0sconfig.Hash("1", []any{p.Config.ClusterWide, s.Identity.Storage})
	if err != nil {
		p.Failed[condition] = fmt.Errorf("hashing the cluster-wide configuration: %w", err)
		return
	}
	// While the live hash is unknown, for example after a manager restart, assume that it has not changed.
	recorded := s.Annotation(contract.AppliedConfigAnnotation)
	_, recordedLive, _ := strings.Cut(strings.TrimSuffix(recorded, clusterconfig.MarkReconciled("")), "/")
	fingerprint := hash + "/" + cmp.Or(s.Probe.ConfigHash, recordedLive)
	p.ConfigReconciled = recorded == clusterconfig.MarkReconciled(fingerprint)

	switch status := s.ConfigStatus; {
	case p.ConfigReconciled || !s.Probe.OK() || !s.Initialized():
	case !s.ControlPlane.Initialized():
	// Machines are waiting for this status field. Publish it before making a request that may be slow.
	case recorded != fingerprint:
		cause := "the desired configuration is new or has changed"
		if strings.HasPrefix(recorded, hash+"/") {
			cause = "it was modified or deleted in the workload cluster"
		}
		p.AddWithEvent(condition, plan.Eventf(plan.ClusterConfigApplied, "Applied the k0s ClusterConfig: %s", cause),
			plan.ApplyClusterConfig{Config: p.Config.ClusterWide, FingerprintPrefix: hash + "/"})
		p.Requeue(configPollInterval)
	case status.Outcome == clusterconfig.OutcomeReconciled:
		p.Add(condition, plan.PatchMetadata{Object: s.ControlPlane, SetAnnotations: map[string]string{
			contract.AppliedConfigAnnotation: clusterconfig.MarkReconciled(fingerprint),
		}}, plan.ReconcileAgain{})
	case status == clusterconfig.Status{}, // Reading the status failed.
		status.Outcome == clusterconfig.OutcomeUnknown && s.Now.Sub(status.Applied) < configPollTimeout:
		p.Requeue(configPollInterval)
	}
}
