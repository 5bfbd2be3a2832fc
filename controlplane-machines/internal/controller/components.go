// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"cmp"
	"context"
	"net"
	"slices"
	"strconv"
	"time"

	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/workloadclient"
	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/health"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

// componentHistory tracks the scheduler, the controller manager and the konnectivity agents.
type componentHistory struct {
	monitor   health.Monitor
	checkedAt time.Time
	// fingerprint and machines identify the configuration and count the Machines. A change of either can move a leader.
	fingerprint string
	machines    int
	// restarting is true while autopilot restarts a controller, which can also move a leader.
	restarting bool
}

// observe updates the history and stores the result in o.
func (h *componentHistory) observe(ctx context.Context, o *observation) {
	spec := desired.ConfigSpec(o.ControlPlane)
	restarting := o.k0s != nil && slices.ContainsFunc(o.k0s.ControlNodes, func(node k0snode.ControlNode) bool {
		return node.Signal.Stage == autopilot.Restart
	})
	changed := restarting != h.restarting
	h.restarting = restarting
	if o.k0s == nil || h.fingerprint != o.fingerprint || h.machines != len(o.machines) || changed {
		h.fingerprint, h.machines = o.fingerprint, len(o.machines)
		h.monitor.Interrupt()
	}
	if o.k0s != nil && o.ControlPlane.Initialized() && o.now.Sub(h.checkedAt) >= health.RecheckInterval {
		h.checkedAt = o.now
		bounded, cancel := context.WithTimeout(ctx, workloadclient.Timeout)
		defer cancel()
		document, _ := k0sconfig.Parse(spec.K0s.Raw) // ConfigurationApplied reports the error.
		disabled, _ := desired.DisabledComponents(spec)
		err := h.monitor.Check(bounded, o.connection.Live, o.now, health.Target{
			Components:   health.LeaderElected(document, disabled),
			Konnectivity: desired.RunsKonnectivity(spec), ControllerNodes: desired.WithWorkerDefault(&spec).RunsWorker(),
		})
		if err != nil {
			ctrl.LoggerFrom(ctx).V(2).Info("Cannot check the control plane components", "error", err.Error())
		}
	}
	if o.k0s != nil && h.monitor.NeedsRecheck() {
		o.requeueAfter(health.RecheckInterval)
	}
	o.Components = h.monitor.Status()
	if !desired.RunsKonnectivity(spec) {
		o.Components.Agents = health.AgentsDisabled
	}
	o.AgentAddress = net.JoinHostPort(o.Cluster.Spec.ControlPlaneEndpoint.Host,
		strconv.Itoa(cmp.Or(o.configuration.Ports.Konnectivity, k0sconfig.DefaultKonnectivityPort)))
}

// unblockK0s lets k0s finish starting while an admission webhook of the workload cluster is down.
func (r *Reconciler) unblockK0s(ctx context.Context, o *observation) {
	if o.k0s == nil || !o.State.HasClusterUID {
		return
	}
	bounded, cancel := context.WithTimeout(ctx, workloadclient.Timeout)
	defer cancel()
	memory := r.memories.get(o.ControlPlane)
	message, err := memory.components.monitor.Unblock(bounded, o.connection.Live, o.now, r.FieldOwner)
	o.recordFailure(ctx, err)
	if message != "" {
		r.memories.set(o.ControlPlane, memory)
		r.Events.Warning(ctx, o.ControlPlane, health.UnblockedReason, message)
	}
}
