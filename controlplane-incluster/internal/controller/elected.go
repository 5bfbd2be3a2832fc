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
	// leaseLife is how long a component leads without renewing its lease, and then some: another pod may have to take over.
	leaseLife = 25 * time.Second
	// restartLife takes its place for the scheduler while k0s restarts components. That one gives its lease back when it is
	// stopped, so the next has nothing to wait for.
	restartLife = 15 * time.Second

	scheduler = "kube-scheduler"
)

// electedComponents are those of k0s that work only while they hold a lease of their name, but for those that are switched off,
// or told to do without. k0s starts one that ends again and again, and says nothing of it.
func electedComponents(settings controlplanev1.ControlPlaneSettings) []string {
	document, _ := k0sconfig.Parse(settings.K0sConfig.Raw) // Its own condition says what is wrong with it.
	disabled := desired.DisabledComponents(settings)
	var components []string
	for _, component := range []struct{ name, section string }{
		{"kube-controller-manager", "controllerManager"}, {scheduler, "scheduler"},
	} {
		elects, _, _ := unstructured.NestedString(document, "spec", component.section, "extraArgs", "leader-elect")
		if elects != "false" && !slices.Contains(disabled, component.name) {
			components = append(components, component.name)
		}
	}
	return components
}

// elected are the components of a cluster: the last renewal of each lease, and by when there must be another. The clocks of the
// cluster do not matter.
type elected map[string]renewal

type renewal struct {
	text string
	due  time.Time
}

// look takes down what the leases say, and whether one was not renewed since the look before. changed is when the
// configuration was changed last.
func (e elected) look(
	now, changed time.Time, components []string, renewals map[string]string,
) (seen elected, doubtful bool) {
	seen = elected{}
	for _, component := range components {
		before, known := e[component]
		seen[component] = before
		if !known || before.text != renewals[component] {
			life := leaseLife
			if component == scheduler && now.Sub(changed) < watchTime {
				life = restartLife
			}
			seen[component] = renewal{renewals[component], now.Add(life)}
		} else if now.Before(before.due) {
			doubtful = true
		}
	}
	return seen, doubtful
}

// stopped names the components that hold no lease.
func (e elected) stopped(now time.Time) string {
	var stopped []string
	for component, seen := range e {
		if !now.Before(seen.due) {
			stopped = append(stopped, component)
		}
	}
	slices.Sort(stopped)
	return strings.Join(stopped, " and ")
}
