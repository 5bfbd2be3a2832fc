// SPDX-License-Identifier: Apache-2.0

// Package autopilot updates the k0s binary of one node at a time through k0s autopilot.
//
// k0s processes only the Plan named "autopilot". It copies the Plan's command into an annotation, the signal, on the
// ControlNode of a controller or the Node of a worker. The update then depends only on the signal, so deleting the Plan
// does not stop it. All text that this package returns from a workload cluster is truncated and sanitized.
package autopilot

import (
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/limits"
)

// PlanName is the name of the only Plan that k0s processes.
const PlanName = "autopilot"

// OwnerLabel marks the Plans that k0smotron creates. Its value is the [Role] of the target.
const OwnerLabel = "k0smotron.io/in-place-update"

// IDPrefix starts the ID of the Plans that k0smotron creates. It identifies their signals after the Plan is deleted.
const IDPrefix = "k0smotron-"

// Role distinguishes controllers, with or without a kubelet, from workers.
type Role string

// The roles, named like the target lists of a Plan.
const (
	Controllers Role = "controllers"
	Workers     Role = "workers"
)

// Target identifies the ControlNode of a controller or the Node of a worker.
type Target struct {
	Role Role
	Name string
}

// Plan contains the relevant fields of the Plan. The zero value means that no Plan exists.
type Plan struct {
	// Exists is true if the cluster has a Plan.
	Exists bool
	// UID is the precondition for deleting the Plan.
	UID types.UID
	// ID is spec.id, which k0s copies to [Signal.PlanID].
	ID string
	// Target is zero if k0smotron did not create the Plan.
	Target Target
	// State is k0s's status.state. It is empty until k0s has processed the Plan.
	State string
	// Description is k0s's explanation of State. It may be empty.
	Description string
}

// Foreign reports whether a Plan exists that k0smotron did not create.
func (p Plan) Foreign() bool { return p.Exists && p.Target.Role == "" }

// Failed reports whether k0s has abandoned the Plan. An unknown state is not a failure.
func (p Plan) Failed() bool {
	return slices.Contains([]string{"ApplyFailed", "IncompleteTargets", "Restricted", "Warning"}, p.State)
}

// Object returns an object with the Plan's UID, so that deleting it cannot delete a newer Plan.
func (p Plan) Object() *unstructured.Unstructured {
	object := named("Plan", PlanName)
	object.SetUID(p.UID)
	return object
}

// NewPlan returns a Plan that installs binary on target. Create the Plan instead of applying it, so that an existing
// Plan is never overwritten. id must start with [IDPrefix] and differ between attempts. NewPlan returns an error if an
// argument is incomplete.
func NewPlan(id string, target Target, binary Binary) (*unstructured.Unstructured, error) {
	if !strings.HasPrefix(id, IDPrefix) || target.Name == "" || target.Role == "" {
		return nil, fmt.Errorf("an autopilot Plan requires a target and an ID that starts with %q", IDPrefix)
	}
	if err := binary.validate(); err != nil {
		return nil, err
	}
	object := named("Plan", PlanName)
	object.SetLabels(map[string]string{OwnerLabel: string(target.Role)})
	object.Object["spec"] = map[string]any{
		"id": id, "timestamp": "now",
		"commands": []any{map[string]any{"k0supdate": map[string]any{
			"version":   binary.Version.Release(),
			"platforms": map[string]any{"linux-" + binary.Arch: map[string]any{"url": binary.URL, "sha256": binary.SHA256}},
			"targets": map[string]any{string(target.Role): map[string]any{
				"discovery": map[string]any{"static": map[string]any{"nodes": []any{target.Name}}},
			}},
		}}},
	}
	return object, nil
}

// ReadPlan returns the Plan, or the zero value if there is none or autopilot is disabled.
func ReadPlan(ctx context.Context, reader client.Reader) (Plan, error) {
	object := named("Plan", PlanName)
	err := reader.Get(ctx, client.ObjectKeyFromObject(object), object)
	if isAbsent(err) {
		return Plan{}, nil
	}
	if err != nil {
		return Plan{}, fmt.Errorf("getting the autopilot Plan: %w", err)
	}
	return ParsePlan(object), nil
}

// ParsePlan ignores fields that are missing or have an unexpected type.
func ParsePlan(object *unstructured.Unstructured) Plan {
	plan := Plan{
		Exists: true, UID: object.GetUID(),
		ID: text(object.Object, "spec", "id"), State: text(object.Object, "status", "state"),
		Description: text(firstCommand(object, "status"), "description"),
	}
	role := Role(object.GetLabels()[OwnerLabel])
	names, _, _ := unstructured.NestedStringSlice(firstCommand(object, "spec"),
		"k0supdate", "targets", string(role), "discovery", "static", "nodes")
	if (role == Controllers || role == Workers) && len(names) == 1 {
		plan.Target = Target{Role: role, Name: limits.Line(names[0])}
	}
	return plan
}

// FindUpdateConfig returns the name of an UpdateConfig, or "" if there is none. With an UpdateConfig, k0s chooses
// versions and replaces the Plan on its own. It sends a LIST request, so call it only before an update.
func FindUpdateConfig(ctx context.Context, reader client.Reader) (string, error) {
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(kind("UpdateConfigList"))
	if err := reader.List(ctx, list, client.Limit(1)); err != nil && !isAbsent(err) {
		return "", fmt.Errorf("listing autopilot UpdateConfigs: %w", err)
	}
	if len(list.Items) == 0 {
		return "", nil
	}
	return limits.Line(list.Items[0].GetName()), nil
}

// AddKinds adds the autopilot kinds to a static mapper.
func AddKinds(mapper *meta.DefaultRESTMapper) {
	for _, name := range []string{"Plan", "UpdateConfig", "ControlNode"} {
		mapper.Add(kind(name), meta.RESTScopeRoot)
	}
}

func isAbsent(err error) bool { return apierrors.IsNotFound(err) || meta.IsNoMatchError(err) }

func kind(name string) schema.GroupVersionKind {
	return schema.GroupVersionKind{Group: "autopilot.k0sproject.io", Version: "v1beta2", Kind: name}
}

func named(kindName, name string) *unstructured.Unstructured {
	object := &unstructured.Unstructured{}
	object.SetGroupVersionKind(kind(kindName))
	object.SetName(name)
	return object
}

func firstCommand(object *unstructured.Unstructured, section string) map[string]any {
	commands, _, _ := unstructured.NestedSlice(object.Object, section, "commands")
	if len(commands) == 0 {
		return nil
	}
	command, _ := commands[0].(map[string]any)
	return command
}

func text(fields map[string]any, path ...string) string {
	value, _, _ := unstructured.NestedString(fields, path...)
	return limits.Line(value)
}
