// SPDX-License-Identifier: Apache-2.0

// Package progress prints a line for each condition change while a cluster is being provisioned.
package progress

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Kind is an object kind and the condition types to print for it, in order.
type Kind struct {
	schema.GroupVersionKind

	Conditions []string
}

// Kinds returns the Cluster API and k0smotron kinds whose conditions are printed.
func Kinds() []Kind {
	newKind := func(group, version, kind string, conditions ...string) Kind {
		return Kind{schema.GroupVersionKind{Group: group + ".cluster.x-k8s.io", Version: version, Kind: kind}, conditions}
	}
	cluster := newKind("", "v1beta2", "Cluster",
		"InfrastructureReady", "ControlPlaneInitialized", "ControlPlaneAvailable", "WorkersAvailable", "Available")
	machine := newKind(
		"",
		"v1beta2",
		"Machine",
		"BootstrapConfigReady",
		"InfrastructureReady",
		"NodeReady",
		"UpToDate",
		"Available",
	)
	deployment := newKind("", "v1beta2", "MachineDeployment", "MachinesUpToDate", "RollingOut", "Available")
	for _, kind := range []*Kind{&cluster, &machine, &deployment} {
		kind.Group = "cluster.x-k8s.io"
	}
	return []Kind{
		cluster,
		newKind(
			"controlplane",
			"v1beta2",
			"K0smotronControlPlane",
			"CertificatesAvailable",
			"EndpointReady",
			"EtcdClusterHealthy",
			"ControlPlaneComponentsHealthy",
			"ConfigurationApplied",
			"Initialized",
			"Available",
		),
		deployment,
		machine,
		newKind("bootstrap", "v1beta2", "K0sWorkerConfig", "ControlPlaneJoinable", "DataSecretAvailable"),
		newKind("controlplane", "v1beta2", "K0sControlPlane", "CertificatesAvailable", "EndpointReady", "Initialized",
			"EtcdClusterHealthy", "ControlPlaneComponentsHealthy", "ConfigurationApplied", "ScalingUp", "ScalingDown",
			"RollingOut", "Available"),
		newKind("bootstrap", "v1beta2", "K0sControllerConfig", "ControlPlaneJoinable", "DataSecretAvailable"),
	}
}

// Printer prints the conditions that changed since its last poll. Create one with [New].
type Printer struct {
	// Milestones receives one line per goal, when the goal is first met. By default the lines are discarded.
	Milestones io.Writer

	out         io.Writer
	clock       clock.PassiveClock
	start       time.Time
	lastPrinted map[string]string
}

// New returns a Printer that writes to out and prefixes each line with the elapsed time.
func New(out io.Writer, c clock.PassiveClock) *Printer {
	return &Printer{Milestones: io.Discard, out: out, clock: c, start: c.Now(), lastPrinted: map[string]string{}}
}

// Since returns the time elapsed since the Printer was created.
func (p *Printer) Since() time.Duration { return p.clock.Since(p.start) }

type objectsByKind map[schema.GroupVersionKind][]unstructured.Unstructured

// poll lists the given kinds in a namespace and prints the conditions that changed.
func (p *Printer) poll(ctx context.Context, c client.Reader, namespace string, kinds []Kind) (objectsByKind, error) {
	objects := objectsByKind{}
	for _, kind := range kinds {
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(kind.GroupVersionKind)
		if err := c.List(ctx, list, client.InNamespace(namespace)); err != nil {
			return nil, fmt.Errorf("listing %s: %w", kind.Kind, err)
		}
		for i := range list.Items {
			p.printObject(&list.Items[i], kind.Conditions)
		}
		objects[kind.GroupVersionKind] = list.Items
	}
	return objects, nil
}

func (p *Printer) printObject(object *unstructured.Unstructured, conditionTypes []string) {
	for _, conditionType := range conditionTypes {
		condition, ok := Condition(object, conditionType)
		if !ok {
			continue
		}
		p.printCondition(object.GetKind()+"/"+object.GetName(), conditionType, condition)
	}
}

// Status contains a condition's status, reason and message.
type Status struct{ Status, Reason, Message string }

// printCondition prints a condition unless the line is the same as the last one printed for it.
func (p *Printer) printCondition(object, conditionType string, status Status) {
	text := status.Reason
	if message := oneLine(status.Message); message != "" && status.Status != "True" {
		text += ": " + message
	}
	line := fmt.Sprintf("%-42s %-30s %-8s %s", object, conditionType, status.Status, text)
	key := object + " " + conditionType
	if p.lastPrinted[key] == line {
		return
	}
	p.lastPrinted[key] = line
	fmt.Fprintf(p.out, "%6.1fs  %s\n", p.Since().Seconds(), strings.TrimRight(line, " "))
}

func oneLine(message string) string {
	const maxLength = 160
	line := strings.Join(strings.Fields(message), " ")
	if len(line) > maxLength {
		line = line[:maxLength] + "…"
	}
	return line
}

// Condition returns an object's condition of the given type and reports whether it exists.
func Condition(object *unstructured.Unstructured, conditionType string) (Status, bool) {
	conditions, _, err := unstructured.NestedSlice(object.Object, "status", "conditions")
	if err != nil {
		return Status{}, false
	}
	for _, entry := range conditions {
		fields, ok := entry.(map[string]any)
		if !ok || fields["type"] != conditionType {
			continue
		}
		text := func(key string) string {
			value, _, _ := unstructured.NestedString(fields, key)
			return value
		}
		return Status{Status: text("status"), Reason: text("reason"), Message: text("message")}, true
	}
	return Status{}, false
}
