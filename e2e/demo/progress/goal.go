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

// Goal is a condition that every object of a kind must meet. At least one such object must exist.
type Goal struct {
	schema.GroupVersionKind

	// Phase names the milestone. It is empty for goals that are already met at the start and must be met again at the end.
	Phase string
	// Condition is the condition type, and Status is its required status.
	Condition, Status string
}

// Goals returns the milestones of a cluster with a hosted control plane, in their usual order.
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

// MachineGoals returns the milestones of a cluster whose control plane runs on Machines. NodeReady is not among them,
// because a controller may have no Node.
func MachineGoals() []Goal {
	kinds := byName()
	return append([]Goal{
		{kinds["K0sControllerConfig"], "controller data written", "DataSecretAvailable", "True"},
		{kinds["K0sControlPlane"], "control plane initialized", "Initialized", "True"},
		{kinds["K0sControlPlane"], "control plane available", "Available", "True"},
		{kinds["K0sWorkerConfig"], "bootstrap data written", "DataSecretAvailable", "True"},
		{kinds["Machine"], "machines started", "InfrastructureReady", "True"},
		{kinds["K0sControlPlane"], "scale-up complete", "ScalingUp", "False"},
		{kinds["K0sControlPlane"], "scale-down complete", "ScalingDown", "False"},
		{kinds["K0sControlPlane"], "controllers up to date", "MachinesUpToDate", "True"},
		{kinds["K0sControlPlane"], "etcd healthy", "EtcdClusterHealthy", "True"},
	}, lastGoals()...)
}

// lastGoals returns the final milestones of every cluster.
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

// kindsOf returns the kinds that have a goal. The CRDs of the other kinds may not be installed.
func kindsOf(goals []Goal) []Kind {
	return slices.DeleteFunc(Kinds(), func(kind Kind) bool {
		return !slices.ContainsFunc(goals, func(g Goal) bool { return g.Kind == kind.Kind })
	})
}

// unmet describes why the goal is not met. It returns an empty string if the goal is met.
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
	var pending []string
	for {
		objects, err := p.poll(ctx, c, namespace, kindsOf(goals))
		if err == nil {
			pending = p.pending(objects, goals, reached)
		}
		if err == nil && len(pending) == 0 {
			return nil
		}
		select {
		case <-ctx.Done():
			if err != nil {
				pending = append(pending, err.Error())
			}
			return fmt.Errorf("%w; pending: %s", context.Cause(ctx), strings.Join(pending, "; "))
		case <-time.After(time.Second):
		}
	}
}

func (p *Printer) pending(objects objectsByKind, goals []Goal, reached map[string]bool) []string {
	var pending []string
	for _, goal := range goals {
		if unmet := goal.unmet(objects[goal.GroupVersionKind]); unmet != "" {
			pending = append(pending, unmet)
			continue
		}
		if goal.Phase != "" && !reached[goal.Phase] {
			reached[goal.Phase] = true
			fmt.Fprintf(p.Milestones, "✓ %-46s %6.1fs\n", goal.Phase, p.Since().Seconds())
		}
	}
	return pending
}
