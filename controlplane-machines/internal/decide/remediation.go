// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
)

// maxRetryDelay caps the default exponential backoff between retries.
const maxRetryDelay = 24 * time.Hour

// remediate deletes a Machine that fails a MachineHealthCheck or did not join in time. The deletion checks protect
// quorum. A failed join is never resumed, because etcd may already list the member.
func remediate(p *plan) *Action {
	if !p.canRemediate() {
		return nil
	}
	broken := slices.DeleteFunc(slices.Clone(p.machines), func(m *state.Machine) bool {
		return !p.needsRemediation(m) || p.retryDelay(m) != 0
	})
	if len(broken) == 0 {
		return nil
	}
	m := slices.MinFunc(broken, func(a, b *state.Machine) int {
		return cmp.Or(
			cmp.Compare(remediationRank(a), remediationRank(b)),
			a.Created.Compare(b.Created),
			cmp.Compare(a.Name, b.Name),
		)
	})
	action := deleteAction(m.Name, ReasonJoinTimedOut, "Remediating Machine "+m.Name+": "+p.remediationCause(m))
	if m.HealthCheckFailure != "" {
		action.Reason = ReasonUnhealthy
	}
	action.Remediation = records.Remediation{Machine: m.Name, Time: p.Now, Retries: p.retries(m)}
	return action
}

// canRemediate reports whether the state of the cluster allows any remediation.
func (p *plan) canRemediate() bool {
	if p.MayBeInitialized() {
		// If no member is healthy, the cause is probably not one Machine.
		return slices.ContainsFunc(p.Machines, mayBeHealthy)
	}
	// A first controller that never responded is replaced only at the request of a MachineHealthCheck. The join timeout
	// is not sufficient, because the cause may be the load balancer. A restored Machine counts as initialized.
	return !p.Reachable && p.LastReachable.IsZero() && len(p.machines) == 1 &&
		p.machines[0].HealthCheckFailure != "" && !p.machines[0].HasNode
}

// needsRemediation reports whether a Machine should be replaced now. Members are remediated one at a time, and a
// healthy etcd member is kept while there are fewer Machines than replicas.
func (p *plan) needsRemediation(m *state.Machine) bool {
	if m.IsNotJoined() {
		return m.HealthCheckFailure != "" || p.isOverdue(m)
	}
	if p.isRemediationDeferred(m) || m.IsHealthy() && len(p.machines) < p.Replicas {
		return false
	}
	return m.HealthCheckFailure != "" && !slices.ContainsFunc(p.Machines, func(other state.Machine) bool {
		return other.IsDeleting() && !other.IsPartial()
	})
}

// remediationRank orders Machines for remediation: annotated ones first, then those that have not joined, then
// unhealthy members.
func remediationRank(m *state.Machine) int {
	return slices.Index([]bool{m.HasRemediateAnnotation, m.IsNotJoined(), !m.IsHealthy(), true}, true)
}

// replacements returns the number of consecutive remediations that lead to the next Machine, or 0 if it does not
// replace a remediated Machine.
func (p *plan) replacements() int32 {
	last := p.Remediation.Last
	taken := slices.ContainsFunc(
		p.Machines,
		func(m state.Machine) bool { return m.Created.After(last.Time) && !m.IsPartial() },
	)
	if last.Time.IsZero() || taken {
		return 0
	}
	return last.Retries + 1
}

// retries returns the retry count for remediating m. The count resets if m was healthy for the minimum healthy period.
func (p *plan) retries(m *state.Machine) int32 {
	switch last := p.Remediation.Last; {
	case last.Machine == m.Name:
		return last.Retries
	case !m.HealthCheckFailedAt.IsZero() && m.HealthCheckFailedAt.Sub(m.Created) >= p.Remediation.MinHealthyPeriod:
		return 0
	default:
		return m.Replacements
	}
}

// retryDelay returns the time until m may be remediated, or a negative value if the retry limit is reached.
func (p *plan) retryDelay(m *state.Machine) time.Duration {
	retries, limits := p.retries(m), p.Remediation
	if retries == 0 || limits.Last.Machine == m.Name {
		return 0
	}
	if limits.MaxRetry >= 0 && retries > limits.MaxRetry {
		return -1
	}
	pause := limits.RetryPeriod
	if pause < 0 {
		pause = min(p.JoinTimeout<<min(retries-1, 10), maxRetryDelay)
	}
	return max(limits.Last.Time.Add(pause).Sub(p.Now), 0)
}

func (p *plan) remediationCause(m *state.Machine) string {
	if m.HealthCheckFailure != "" {
		return "health check failed: " + m.HealthCheckFailure
	}
	return "it did not join within " + formatMinutes(p.JoinTimeout) + " of being provisioned"
}

// deferralMessage explains why the retry limits defer the remediation of m. It returns "" if they do not.
func (p *plan) deferralMessage(m *state.Machine) string {
	if !p.needsRemediation(m) {
		return ""
	}
	switch pause := p.retryDelay(m); {
	case pause < 0:
		return fmt.Sprintf(
			"%s. %d consecutive replacements have failed and spec.remediation.maxRetry is reached. Fix the cause, then "+
				"run: %s",
			p.remediationCause(m),
			p.retries(m),
			deleteCommand(m),
		)
	case pause > 0:
		return fmt.Sprintf("%s. %d consecutive replacements have failed; the next retry is at %s", p.remediationCause(m),
			p.retries(m), p.Now.Add(pause).UTC().Format(time.RFC3339))
	default:
		return ""
	}
}

// RemediationMessage explains why a Machine that fails its health check has not been deleted yet.
func RemediationMessage(s *state.State, m *state.Machine) string {
	p := newPlan(s)
	if p.isRemediationDeferred(m) {
		return "The Machine is being updated in place; it will be replaced if it is still unhealthy after the stage timeout"
	}
	return cmp.Or(p.deferralMessage(m), "The Machine will be replaced once the workload cluster is reachable and no "+
		"other Machine is being replaced")
}
