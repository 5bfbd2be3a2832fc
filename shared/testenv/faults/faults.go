// SPDX-License-Identifier: Apache-2.0

// Package faults verifies that a controller converges to the same state after any single fault.
//
// A scenario consists of an environment, a manager that reconciles it, and optionally other actors that run between
// reconciles. A baseline run without faults counts the API calls. The scenario is then repeated for every k with one of
// these faults:
//
//	the k-th write fails                               (FailWrite)
//	the k-th write succeeds but its response is lost   (LoseResponse)
//	the manager is killed before the k-th write        (KillBefore)
//	the manager is killed after the k-th write         (KillAfter)
//	the k-th read returns the previous versions        (StaleRead)
//
// The final objects of every run must equal those of the baseline. UIDs, resource versions, timestamps and allocated
// addresses are ignored. Scenario.Normalize removes other random values.
package faults

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/testenv/exhaustive"
)

// Reconcile reconciles every object once. It is retried after an error, as in a work queue.
type Reconcile func(ctx context.Context) error

// Environment contains the clusters of one run.
type Environment struct {
	// Management is a client for the management cluster, without faults.
	Management client.WithWatch
	// Namespace is the scenario's namespace.
	Namespace string
	// Workload is an optional client for the workload cluster, without faults. All of its namespaces are compared, so runs
	// must not share it. A fake client is sufficient.
	Workload client.WithWatch
}

// Clients contains the clients for the manager under test. All requests fail after the manager is killed.
type Clients struct {
	// Namespace is the scenario's namespace.
	Namespace string
	// Management is the management cluster; reads may be one version old.
	Management client.WithWatch
	// ManagementLive reads the management cluster without a cache.
	ManagementLive client.Reader
	// Workload is the workload cluster; reads may be one version old.
	Workload client.WithWatch
	// WorkloadLive reads the workload cluster without a cache.
	WorkloadLive client.Reader
}

// Scenario describes a test that is repeated with each fault.
type Scenario struct {
	// NewEnvironment creates an environment with the initial objects.
	NewEnvironment func(t testing.TB) Environment
	// Start creates a manager that shares no state with earlier managers.
	Start func(t testing.TB, clients Clients) Reconcile
	// Advance, if set, simulates kubelets, the infrastructure provider and the clock between reconciles. It must
	// eventually stop changing objects.
	Advance func(ctx context.Context, env Environment) error
	// Kinds are empty lists of the kinds whose final objects are compared.
	Kinds []client.ObjectList
	// WorkloadKinds is like Kinds, for the workload cluster.
	WorkloadKinds []client.ObjectList
	// Normalize, if set, removes random values from a final object.
	Normalize func(object *unstructured.Unstructured)
	// Only, if set, selects faults by names such as "KillAfter/07 create Job tiger".
	Only *regexp.Regexp
	// MaxReconciles is the number of reconciles within which a run must converge. Defaults to 60.
	MaxReconciles int
}

// Mode is a kind of fault.
type Mode string

// The kinds of faults.
const (
	// FailWrite fails one write without performing it.
	FailWrite Mode = "FailWrite"
	// LoseResponse performs one write and returns a timeout.
	LoseResponse Mode = "LoseResponse"
	// KillBefore kills the manager before one write.
	KillBefore Mode = "KillBefore"
	// KillAfter kills the manager after one write, before it receives the response.
	KillAfter Mode = "KillAfter"
	// StaleRead returns the previous version of each object for one cached read.
	StaleRead Mode = "StaleRead"
)

// Run runs the baseline and then one subtest per fault, named by mode and call. It injects a
// fixed sample of the faults unless [exhaustive.Enabled] is true, and skips the test with -short.
func Run(t *testing.T, scenario Scenario) {
	t.Helper()
	if testing.Short() {
		t.Skip("fault injection is slow; run without -short")
	}
	baseline := scenario.run(t, plan{})
	if baseline.problem != "" {
		t.Fatalf("baseline: %s", baseline.problem)
	}
	t.Logf("%d writes, %d reads (%d of them can be stale), %d reconciles",
		len(baseline.writes), baseline.reads, len(baseline.stale), baseline.reconciles)
	plans := slices.DeleteFunc(baseline.plans(), func(p plan) bool {
		return scenario.Only != nil && !scenario.Only.MatchString(p.name(baseline))
	})
	if !exhaustive.Enabled() {
		plans = sample(plans)
	}
	for _, p := range plans {
		t.Run(p.name(baseline), func(t *testing.T) {
			if problem := scenario.compare(t, p, baseline); problem != "" {
				t.Error(problem)
			}
		})
	}
}

// plan is the fault to inject in a run. The zero value injects none.
type plan struct {
	mode Mode
	call int
}

// outcome is the result of a run.
type outcome struct {
	objects    string
	writes     []string
	stale      map[int]string
	reads      int
	reconciles int
	problem    string
}

// plans returns every fault that can affect the calls of this run.
func (o outcome) plans() []plan {
	var plans []plan
	for _, mode := range []Mode{FailWrite, LoseResponse, KillBefore, KillAfter} {
		for call := range o.writes {
			plans = append(plans, plan{mode, call + 1})
		}
	}
	for call := 1; call <= o.reads; call++ {
		if _, ok := o.stale[call]; ok {
			plans = append(plans, plan{StaleRead, call})
		}
	}
	return plans
}

// samplesPerMode is the maximum number of faults of each mode in a sample.
const samplesPerMode = 4

// sample selects evenly spaced faults of each mode. Each mode starts at a different offset to cover more calls.
func sample(plans []plan) []plan {
	var selected []plan
	modes := []Mode{FailWrite, LoseResponse, KillBefore, KillAfter, StaleRead}
	for position, mode := range modes {
		candidates := slices.DeleteFunc(slices.Clone(plans), func(p plan) bool { return p.mode != mode })
		stride := (len(candidates) + samplesPerMode - 1) / samplesPerMode
		for i := stride * position / len(modes); i < len(candidates); i += stride {
			selected = append(selected, candidates[i])
		}
	}
	return selected
}

func (p plan) name(baseline outcome) string {
	if p.mode == StaleRead {
		return fmt.Sprintf("%s/%02d %s", p.mode, p.call, baseline.stale[p.call])
	}
	return fmt.Sprintf("%s/%02d %s", p.mode, p.call, baseline.writes[p.call-1])
}

// compare runs the scenario with a fault and returns the difference from the baseline, or "" if there is none.
func (s Scenario) compare(t testing.TB, p plan, baseline outcome) string {
	t.Helper()
	got := s.run(t, p)
	if got.problem != "" {
		return got.problem
	}
	if diff := cmp.Diff(baseline.objects, got.objects); diff != "" {
		return "the final objects differ (-baseline +with the fault):\n" + diff
	}
	return ""
}

const (
	defaultMaxReconciles = 60
	// A run has converged after idleReconciles reconciles without a change. One is not enough, because it may have read
	// stale data.
	idleReconciles = 2
)

// run runs the scenario until it converges.
func (s Scenario) run(t testing.TB, p plan) outcome {
	t.Helper()
	ctx := t.Context()
	env := s.NewEnvironment(t)
	inject := newInjector(p)
	outside := env
	outside.Management = inject.recorded(management, env.Management)
	outside.Workload = inject.recorded(workload, env.Workload)
	reconciles, err := s.converge(ctx, inject, outside, func() Reconcile { return s.Start(t, inject.clients(env)) })
	result := outcome{writes: inject.writes, reads: inject.reads, stale: inject.stale, reconciles: reconciles}
	if err != nil {
		result.problem = err.Error()
		return result
	}
	result.objects, err = s.finalObjects(ctx, env)
	if err != nil {
		result.problem = err.Error()
	}
	return result
}

func (s Scenario) converge(
	ctx context.Context,
	inject *injector,
	outside Environment,
	start func() Reconcile,
) (int, error) {
	maxReconciles := s.MaxReconciles
	if maxReconciles == 0 {
		maxReconciles = defaultMaxReconciles
	}
	var last error
	reconcile, idle := start(), 0
	for n := 1; n <= maxReconciles; n++ {
		before := inject.changes
		last = reconcile(ctx)
		if inject.killed {
			inject.restart()
			reconcile = start()
			idle = 0
			continue
		}
		if s.Advance != nil {
			if err := s.Advance(ctx, outside); err != nil {
				return n, fmt.Errorf("running Advance: %w", err)
			}
		}
		idle++
		if last != nil || inject.changes != before {
			idle = 0
		}
		if idle == idleReconciles {
			return n, nil
		}
	}
	return maxReconciles, fmt.Errorf(
		"did not converge after %d reconciles; last result: %w",
		maxReconciles,
		nonConvergenceCause(last),
	)
}

var errAlwaysWrites = errors.New("no error, but every reconcile writes")

func nonConvergenceCause(err error) error {
	if err == nil {
		return errAlwaysWrites
	}
	return err
}
