// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

const (
	// leaseTimeout is the lease duration plus the time that another pod needs to take over.
	leaseTimeout = 25 * time.Second
	// schedulerRestartTimeout replaces leaseTimeout after a configuration change. The scheduler releases its lease when
	// it stops, so the new process does not wait for the lease to expire.
	schedulerRestartTimeout = 15 * time.Second

	scheduler = "kube-scheduler"
)

// leaderElectedComponents returns the enabled components that use leader election. k0s does not report a component
// that keeps exiting, so its lease is the only health signal.
func leaderElectedComponents(settings controlplanev1.ControlPlaneSettings) []string {
	document, _ := k0sconfig.Parse(settings.K0sConfig.Raw) // ConfigurationApplied reports the error.
	disabled := desired.DisabledComponents(settings)
	var components []string
	for _, component := range []struct{ name, section string }{
		{"kube-controller-manager", "controllerManager"}, {scheduler, "scheduler"},
	} {
		leaderElect, _, _ := unstructured.NestedString(document, "spec", component.section, "extraArgs", "leader-elect")
		if leaderElect != "false" && !slices.Contains(disabled, component.name) {
			components = append(components, component.name)
		}
	}
	return components
}

// leases contains each component's last renewTime and the deadline for the next renewal. renewTime is only compared for
// equality, so the workload cluster's clock does not matter.
type leases map[string]lease

type lease struct {
	renewTime string
	deadline  time.Time
}

// observe returns the updated leases, and whether a lease is unchanged but not yet past its deadline.
func (l leases) observe(
	now, configChanged time.Time, components []string, renewTimes map[string]string,
) (observed leases, recheck bool) {
	observed = leases{}
	for _, component := range components {
		before, known := l[component]
		observed[component] = before
		if !known || before.renewTime != renewTimes[component] {
			timeout := leaseTimeout
			if component == scheduler && now.Sub(configChanged) < fastProbePeriod {
				timeout = schedulerRestartTimeout
			}
			observed[component] = lease{renewTimes[component], now.Add(timeout)}
		} else if now.Before(before.deadline) {
			recheck = true
		}
	}
	return observed, recheck
}

// stopped names the components that have missed their deadline.
func (l leases) stopped(now time.Time) string {
	var stopped []string
	for component, observed := range l {
		if !now.Before(observed.deadline) {
			stopped = append(stopped, component)
		}
	}
	slices.Sort(stopped)
	return strings.Join(stopped, " and ")
}
