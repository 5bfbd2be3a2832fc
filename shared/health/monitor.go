// SPDX-License-Identifier: Apache-2.0

// Package health checks the parts of a k0s control plane that the API server's readiness does not cover: the scheduler,
// the controller manager and the konnectivity agents. It also finds admission webhooks that block k0s from starting.
package health

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/docs"
)

// RecheckInterval is the delay until the next check while [Monitor.NeedsRecheck] is true.
const RecheckInterval = 5 * time.Second

// AddKinds adds the kinds that this package uses to a static mapper.
func AddKinds(mapper *meta.DefaultRESTMapper) {
	mapper.Add(clusterConfigKind(), meta.RESTScopeNamespace)
	mapper.Add(coordinationv1.SchemeGroupVersion.WithKind("Lease"), meta.RESTScopeNamespace)
	mapper.Add(appsv1.SchemeGroupVersion.WithKind("DaemonSet"), meta.RESTScopeNamespace)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("Pod"), meta.RESTScopeNamespace)
	mapper.Add(corev1.SchemeGroupVersion.WithKind("Node"), meta.RESTScopeRoot)
	mapper.Add(admissionv1.SchemeGroupVersion.WithKind(mutatingKind), meta.RESTScopeRoot)
	mapper.Add(admissionv1.SchemeGroupVersion.WithKind(validatingKind), meta.RESTScopeRoot)
}

// Target specifies what to check.
type Target struct {
	// Components is the result of [LeaderElected].
	Components []string
	// Konnectivity is true if k0s runs the konnectivity server.
	Konnectivity bool
	// ControllerNodes is true if controllers may be Nodes. Their agents do not show whether workers can connect.
	ControllerNodes bool
	// Restarting is true if all controllers were down before the first check. Blocking webhooks are then detected without
	// waiting for the leases to expire.
	Restarting bool
}

// Status is the result of the checks so far. It is comparable, and changes only when the health changes.
type Status struct {
	// Failure names the components that have stopped or keep exiting. It is empty if none is known to have failed.
	Failure string
	// Verified is true once every component has had a stable leader. While it is false and Failure is empty, a failure
	// that was reported before the manager restarted may still apply.
	Verified bool
	// Webhook is the admission webhook that blocks the failed components, if any.
	Webhook Webhook
	// Agents is the state of the konnectivity agents.
	Agents Agents
}

// Message describes Failure and its remedy, or returns "". It uses advice unless a webhook is the cause.
func (s Status) Message(advice string) string {
	switch {
	case s.Failure == "":
		return ""
	case s.Webhook.Name == "":
		return s.Failure + "; " + advice
	}
	return s.Failure + ". Webhook " + s.Webhook.Name + " of " + s.Webhook.Configuration + " in the workload cluster " +
		"blocks writes to " + s.Webhook.Resource + " that k0s requires. Exclude the namespaces kube-system and " +
		"kube-node-lease in its namespaceSelector; see " + docs.WebhookBlocksK0s
}

// Monitor tracks the health of one cluster across checks. The zero value is ready to use. Copies are independent, so a
// caller can run a check on a copy without holding a lock.
type Monitor struct {
	components       []component
	agents           agentHistory
	webhook          Webhook
	webhookCheckedAt time.Time
	unblockedAt      time.Time
	// awaitingStart is true after a restart until any component renews its lease.
	awaitingStart bool
}

// Check updates the status without changing the cluster. Call it about every 20 seconds, with an uncached client. If a
// read fails, the affected part of the status is unchanged. A webhook that hangs uses all of the time left in ctx.
func (m *Monitor) Check(ctx context.Context, c client.Client, now time.Time, target Target) error {
	if err := m.checkLeases(ctx, c, now, target.Components); err != nil {
		m.Interrupt()
		return err
	}
	m.awaitingStart = target.Restarting && len(m.components) > 0 &&
		!slices.ContainsFunc(m.components, func(known component) bool { return known.renewed })
	return errors.Join(m.agents.check(ctx, c, now, target), m.checkWebhooks(ctx, c, now))
}

// Interrupt restarts all timeouts at the next check. Call it when components are expected to restart: the API server
// is down, a controller was added or removed, or the configuration changed. It does not clear a failure.
func (m *Monitor) Interrupt() {
	m.components, m.agents.disconnectedSince = slices.Clone(m.components), time.Time{}
	for i := range m.components {
		m.components[i].deadline, m.components[i].earlyExits = time.Time{}, 0
	}
}

// Status returns the result of the checks so far.
func (m *Monitor) Status() Status {
	status := Status{Verified: m.components != nil, Webhook: m.webhook, Agents: m.agents.state}
	var failures []string
	for _, c := range m.components {
		status.Verified = status.Verified && c.verified
		if c.failure != "" {
			failures = append(failures, c.name+" "+c.failure)
		}
	}
	status.Failure = strings.Join(failures, " and ")
	return status
}

// NeedsRecheck reports whether a leader is new or late, so that the next check should follow after [RecheckInterval].
func (m *Monitor) NeedsRecheck() bool {
	for _, c := range m.components {
		if c.recheck {
			return true
		}
	}
	return false
}

// Started reports whether every component has renewed its lease since the first check.
func (m *Monitor) Started() bool {
	return m.components != nil && !slices.ContainsFunc(m.components, func(c component) bool { return !c.renewed })
}
