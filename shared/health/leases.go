// SPDX-License-Identifier: Apache-2.0

package health

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

const (
	// takeoverTimeout is the time that a process gets, in addition to the lease duration, to start and acquire a lease.
	takeoverTimeout = 25 * time.Second
	// defaultLeaseDuration is the default of both components. It applies to a missing lease and after an interruption.
	defaultLeaseDuration = 15 * time.Second
	// stableTenure is how long a leader must renew its lease to count as running. Some errors make a component exit only
	// after it has acquired the lease. A crash loop ends after twice this time, so that a slow crash does not flap.
	stableTenure = 20 * time.Second
	// crashLoopThreshold is the number of consecutive leaders that must exit before stableTenure.
	crashLoopThreshold = 2

	stopped      = "stopped running"
	crashLooping = "keeps exiting"
)

// LeaderElected returns the enabled components that use their default leader election lease. k0s does not report a
// component that keeps exiting, so the lease is the only health signal. disabled is the value of --disable-components.
func LeaderElected(config map[string]any, disabled []string) []string {
	var components []string
	for _, c := range []struct{ name, section string }{
		{"kube-controller-manager", "controllerManager"}, {"kube-scheduler", "scheduler"},
	} {
		flags := k0sconfig.Flags(config, c.section)
		elects, err := strconv.ParseBool(flags["leader-elect"])
		if (elects || err != nil) && !slices.Contains(disabled, c.name) &&
			cmp.Or(flags["leader-elect-resource-name"], c.name) == c.name &&
			cmp.Or(flags["leader-elect-resource-namespace"], metav1.NamespaceSystem) == metav1.NamespaceSystem {
			components = append(components, c.name)
		}
	}
	return components
}

// lease contains times from the leader's clock. They are compared only with each other.
type lease struct {
	acquired, renewed time.Time
	duration          time.Duration
	released          bool
}

func (l lease) tenure() time.Duration { return l.renewed.Sub(l.acquired) }

// component is the lease history of one component.
type component struct {
	name  string
	lease lease
	// deadline is when the next renewal is overdue. It is zero before the first check and after an interruption.
	deadline time.Time
	// earlyExits counts the consecutive leaders that were replaced before stableTenure.
	earlyExits int
	failure    string
	verified   bool
	recheck    bool
	renewed    bool
}

func (m *Monitor) checkLeases(ctx context.Context, c client.Reader, now time.Time, names []string) error {
	components := make([]component, len(names))
	for i, name := range names {
		object := &coordinationv1.Lease{}
		err := c.Get(ctx, client.ObjectKey{Namespace: metav1.NamespaceSystem, Name: name}, object)
		if client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("getting Lease %s: %w", name, err)
		}
		components[i].name = name
		if j := slices.IndexFunc(m.components, func(known component) bool { return known.name == name }); j >= 0 {
			components[i] = m.components[j]
		}
		components[i].observe(now, lease{
			acquired: ptr.Deref(object.Spec.AcquireTime, metav1.MicroTime{}).Time,
			renewed:  ptr.Deref(object.Spec.RenewTime, metav1.MicroTime{}).Time,
			duration: time.Duration(ptr.Deref(object.Spec.LeaseDurationSeconds, 0)) * time.Second,
			released: ptr.Deref(object.Spec.HolderIdentity, "") == "",
		})
	}
	m.components = components
	return nil
}

func (c *component) observe(now time.Time, current lease) {
	previous := c.lease
	c.lease, c.recheck = current, true
	switch {
	case c.deadline.IsZero():
		c.deadline = now.Add(max(current.duration, defaultLeaseDuration) + takeoverTimeout)
	case !current.renewed.Equal(previous.renewed):
		c.deadline = now.Add(cmp.Or(current.duration, defaultLeaseDuration) + takeoverTimeout)
		c.renewed = true
		c.observeRenewal(previous)
	case !now.Before(c.deadline):
		c.failure, c.recheck = cmp.Or(c.failure, stopped), false
	}
}

func (c *component) observeRenewal(previous lease) {
	required := stableTenure
	if c.failure == crashLooping {
		required *= 2
	}
	switch {
	case c.lease.tenure() >= required:
		c.failure, c.earlyExits, c.verified, c.recheck = "", 0, true, false
	case c.lease.acquired.Equal(previous.acquired) || previous.tenure() >= stableTenure:
	case previous.released && !c.lease.released: // The exit of the previous leader has already been evaluated.
	default:
		if c.earlyExits++; c.earlyExits >= crashLoopThreshold {
			c.failure = crashLooping
		}
	}
}
