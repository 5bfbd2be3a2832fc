// SPDX-License-Identifier: Apache-2.0

package progress

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Goal is a condition that every object of a kind must have; there must be at least one.
type Goal struct {
	schema.GroupVersionKind

	// Phase names the milestone. It is empty for goals that are already met at the start and must be met again at the end.
	Phase string
	// Condition must have Status.
	Condition, Status string
}

// Goals are the milestones on the way to a cluster with a hosted control plane that works, in their usual order.
func Goals() []Goal {
	kinds := byName()
	return append([]Goal{
		{kinds["K0smotronControlPlane"], "control plane initialized", "Initialized", "True"},
		{kinds["K0smotronControlPlane"], "control plane available", "Available", "True"},
		{kinds["K0sWorkerConfig"], "bootstrap data written", "DataSecretAvailable", "True"},
		{kinds["Machine"], "machine started", "InfrastructureReady", "True"},
		{kinds["Machine"], "node ready", "NodeReady", "True"},
	}, lastGoals()...)
}

// MachineGoals are those on the way to a cluster whose control plane runs on machines. Not every one of these has a Node.
func MachineGoals() []Goal {
	kinds := byName()
	return append([]Goal{
		{kinds["K0sControllerConfig"], "controller data written", "DataSecretAvailable", "True"},
		{kinds["K0sControlPlane"], "control plane initialized", "Initialized", "True"},
		{kinds["K0sControlPlane"], "control plane available", "Available", "True"},
		{kinds["K0sWorkerConfig"], "bootstrap data written", "DataSecretAvailable", "True"},
		{kinds["Machine"], "machines started", "InfrastructureReady", "True"},
		{kinds["K0sControlPlane"], "no member missing", "ScalingUp", "False"},
		{kinds["K0sControlPlane"], "no member too many", "ScalingDown", "False"},
		{kinds["K0sControlPlane"], "controllers up to date", "MachinesUpToDate", "True"},
		{kinds["K0sControlPlane"], "etcd healthy", "EtcdClusterHealthy", "True"},
	}, lastGoals()...)
}

// lastGoals are the same for every cluster.
func lastGoals() []Goal {
	kinds := byName()
	return []Goal{
		{kinds["MachineDeployment"], "workers available", "Available", "True"},
		{kinds["MachineDeployment"], "", "MachinesUpToDate", "True"},
		{kinds["MachineDeployment"], "", "RollingOut", "False"},
		{kinds["Cluster"], "cluster available", "Available", "True"},
	}
}

func byName() map[string]schema.GroupVersionKind {
	kinds := map[string]schema.GroupVersionKind{}
	for _, kind := range Kinds() {
		kinds[kind.Kind] = kind.GroupVersionKind
	}
	return kinds
}

// kindsOf are the kinds that have a goal: the others need not even be known to the API server.
func kindsOf(goals []Goal) []Kind {
	return slices.DeleteFunc(Kinds(), func(kind Kind) bool {
		return !slices.ContainsFunc(goals, func(g Goal) bool { return g.Kind == kind.Kind })
	})
}

// unmet says what a goal still waits for; empty when it is reached.
func (g Goal) unmet(objects []unstructured.Unstructured) string {
	if len(objects) == 0 {
		return "there is no " + g.Kind
	}
	for i := range objects {
		condition, _ := Condition(&objects[i], g.Condition)
		if condition.Status != g.Status {
			return fmt.Sprintf("%s/%s is not %s=%s: %s",
				g.Kind, objects[i].GetName(), g.Condition, g.Status, oneLine(condition.Message))
		}
	}
	return ""
}

// Follow prints the progress of the kinds that have a goal until all goals are met at the same time.
func (p *Printer) Follow(ctx context.Context, c client.Reader, namespace string, goals []Goal) error {
	reached := map[string]bool{}
	var open []string
	for {
		objects, err := p.look(ctx, c, namespace, kindsOf(goals))
		if err == nil {
			open = p.open(objects, goals, reached)
		}
		if err == nil && len(open) == 0 {
			return nil
		}
		select {
		case <-ctx.Done():
			if err != nil {
				open = append(open, err.Error())
			}
			return fmt.Errorf("%w; pending: %s", context.Cause(ctx), strings.Join(open, "; "))
		case <-time.After(time.Second):
		}
	}
}

func (p *Printer) open(objects seen, goals []Goal, reached map[string]bool) []string {
	var open []string
	for _, goal := range goals {
		if unmet := goal.unmet(objects[goal.GroupVersionKind]); unmet != "" {
			open = append(open, unmet)
			continue
		}
		if goal.Phase != "" && !reached[goal.Phase] {
			reached[goal.Phase] = true
			fmt.Fprintf(p.Milestones, "✓ %-46s %6.1fs\n", goal.Phase, p.Since().Seconds())
		}
	}
	return open
}
