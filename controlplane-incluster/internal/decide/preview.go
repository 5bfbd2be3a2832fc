// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/backup"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/datastore"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/preview"
)

const briefOutage = "; the API will be unavailable briefly"

// Preview describes the restarts and the scaling that the plan of [Decide] leads to. s needs no probe result.
// It returns an error if the plan could not be computed.
func Preview(s *state.State, issuer pki.Issuer) (preview.Summary, error) {
	s, waits := afterBackup(s)
	p := Decide(s, issuer)
	if p.Encryption.Write != encryption.Keep {
		s = afterKeyUpdate(s, p)
		p = Decide(s, issuer)
	}
	if expanded := afterExpansion(s, p); expanded != nil {
		p = Decide(expanded, issuer)
	}
	summary := preview.Summary{Blockers: specBlockers(s, p), RolloutAfter: s.ControlPlane.Spec.Rollout.After.Time}
	if p.Deployment != nil {
		summary.Actions = slices.Concat(waits, describeScaling(s))
		if !s.ScaledToZero() {
			summary.Actions = slices.Concat(summary.Actions, describeK0sRollout(s, p.Deployment),
				p.Encryption.Preview("restarts the API server again"), describeEtcd(s, p))
		}
	}
	return summary, errors.Join(slices.Collect(maps.Values(p.Failed))...)
}

// afterBackup returns the snapshot in which an upgrade no longer waits for a backup, and describes that wait.
func afterBackup(s *state.State) (*state.State, []string) {
	if reason, message := backup.VersionBlocker(s); message == "" || reason != controlplanev1.WaitingForBackupReason {
		return s, nil
	}
	next := *s
	next.ControlPlane = s.ControlPlane.DeepCopy()
	next.ControlPlane.Annotations = labels.Merge(s.ControlPlane.Annotations,
		labels.Set{controlplanev1.SkipUpgradeBackupAnnotation: fmt.Sprint("v1.", s.RunningMinor()+1)})
	return &next, []string{"waits for a verified backup"}
}

// afterExpansion returns the snapshot in which the planned volume expansions have completed, or nil if there are none.
// etcd gets a larger quota only then.
func afterExpansion(s *state.State, p *plan.Plan) *state.State {
	claims := map[*corev1.PersistentVolumeClaim]*corev1.PersistentVolumeClaim{}
	for _, step := range p.Steps {
		for _, action := range step.Actions {
			if expansion, ok := action.(plan.ExpandVolume); ok {
				expansion.Expanded.Status.Capacity = expansion.Expanded.Spec.Resources.Requests
				claims[expansion.Claim] = expansion.Expanded
			}
		}
	}
	if len(claims) == 0 {
		return nil
	}
	next := *s
	next.Etcd.Members = nil
	for _, m := range s.Etcd.Members {
		member := *m
		member.Volume.Claim = cmp.Or(claims[m.Volume.Claim], m.Volume.Claim)
		next.Etcd.Members = append(next.Etcd.Members, &member)
	}
	return &next
}

// specBlockers omits the conditions that depend on a probe.
func specBlockers(s *state.State, p *plan.Plan) []string {
	var messages []string
	for _, condition := range slices.Sorted(maps.Keys(p.Blocked)) {
		blocker := p.Blocked[condition]
		unusable := condition == controlplanev1.EtcdClusterHealthyCondition && !datastore.For(s).Connection().Usable
		if unusable || p.Deployment == nil || blocker.Reason == controlplanev1.InvalidConfigurationReason ||
			blocker.Reason == controlplanev1.HostNameConflictReason || blocker.Reason == controlplanev1.RestoringReason ||
			blocker.Reason == encryption.KeysMissingReason {
			messages = append(messages, blocker.Message)
		}
	}
	return messages
}

func describeScaling(s *state.State) []string {
	var current int32
	if live := s.K0s.Deployment; live != nil {
		current = ptr.Deref(live.Spec.Replicas, 1)
	}
	switch next := s.K0sReplicas(); {
	case next == 0 && current == 0:
		return []string{"takes effect when the stopped control plane resumes"}
	case next == 0:
		return []string{"stops the control plane; the API will be unavailable until it resumes"}
	case next != current:
		return []string{fmt.Sprintf("scales the API server replicas from %d to %d", current, next)}
	default:
		return nil
	}
}

func describeK0sRollout(s *state.State, next *appsv1.Deployment) []string {
	updated, outdated := s.K0s.PodsByRevision(next)
	switch {
	case !slices.ContainsFunc(outdated, func(pod corev1.Pod) bool { return pod.DeletionTimestamp.IsZero() }):
		return nil
	case !s.K0s.Ready():
		return []string{"restarts the API server, which is not ready"}
	case state.CountReady(updated) >= s.K0sReplicas():
		return []string{"removes the pods of another revision; the API server keeps running"}
	case stopsAllPods(next):
		return []string{"restarts the API server" + briefOutage}
	default:
		return []string{"restarts the API server without downtime"}
	}
}

// stopsAllPods reports whether a patched strategy lets the Deployment stop its last pod before a new one is ready.
func stopsAllPods(deployment *appsv1.Deployment) bool {
	strategy, replicas := deployment.Spec.Strategy, int(*deployment.Spec.Replicas)
	if strategy.Type == appsv1.RecreateDeploymentStrategyType || strategy.RollingUpdate == nil {
		return strategy.Type == appsv1.RecreateDeploymentStrategyType
	}
	// An unset value defaults to 25%, which never stops the last pod.
	unavailable, _ := intstr.GetScaledValueFromIntOrPercent(strategy.RollingUpdate.MaxUnavailable, replicas, false)
	if surge, err := intstr.GetScaledValueFromIntOrPercent(strategy.RollingUpdate.MaxSurge, replicas, true); err == nil &&
		surge == 0 {
		unavailable = max(unavailable, 1)
	}
	return unavailable >= replicas
}

// describeEtcd relies on the order of the membership steps: etcd is scaled first, with the running pod template.
func describeEtcd(s *state.State, p *plan.Plan) []string {
	var lines []string
	current := len(s.MembersWhere(func(m *state.Member) bool { return m.Enabled() && !m.Leaving() }))
	if p.EtcdReplicas > 0 && p.EtcdReplicas != current {
		lines = append(lines, fmt.Sprintf("scales the etcd members from %d to %d", current, p.EtcdReplicas))
	}
	if p.EtcdOutdated > 0 && p.EtcdMinorUpgrade != "" {
		lines = append(lines, "upgrades etcd to "+p.EtcdMinorUpgrade+"; this cannot be reverted")
	}
	switch {
	case p.EtcdOutdated == 0:
		return lines
	case p.EtcdReplicas == 1:
		return append(lines, "restarts the only etcd member"+briefOutage)
	default:
		return append(lines, "restarts the etcd members one at a time without downtime")
	}
}
