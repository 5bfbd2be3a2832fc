// SPDX-License-Identifier: Apache-2.0

package double

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/autopilot"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
	"github.com/k0smotron/k0smotron/shared/testenv/k0scluster"
)

// Checksum is the SHA-256 checksum of every simulated k0s binary.
const Checksum = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

// Autopilot returns the component that completes a stage of an update.
func Autopilot(stage autopilot.Stage) Component { return Component("Autopilot " + stage) }

// stepAutopilot advances every signal by one stage, and then sends the signal of a new Plan.
func (d *Double) stepAutopilot(ctx context.Context) error {
	if !d.serving() {
		return nil
	}
	for _, name := range d.runningNames() {
		if c := d.controllers[name]; c.checksum != "" {
			if err := d.stepSignal(ctx, c); err != nil {
				return err
			}
		}
	}
	object := k0scluster.Empty(k0scluster.PlanKind, autopilot.PlanName)
	plan, err := autopilot.ReadPlan(ctx, d.options.Workload)
	c := d.controllers[plan.Target.Name]
	if err != nil || c == nil || plan.State != "" {
		return err
	}
	if err := d.ensure(ctx, object, func() { statusOf(object)["state"] = "SchedulableWait" }); err != nil {
		return err
	}
	commands, _, _ := unstructured.NestedSlice(object.Object, "spec", "commands")
	command, _ := commands[0].(map[string]any)
	version, _, _ := unstructured.NestedString(command, "k0supdate", "version")
	c.checksum, _, _ = unstructured.NestedString(command, "k0supdate", "platforms", "linux-amd64", "sha256")
	return d.signal(ctx, c, autopilot.Signal{PlanID: plan.ID, Version: version, Stage: autopilot.Downloading})
}

func (d *Double) stepSignal(ctx context.Context, c *controller) error {
	object := k0scluster.Empty(k0scluster.ControlNodeKind, c.name)
	if err := d.ensure(ctx, object, func() {}); err != nil {
		return err
	}
	signal := autopilot.ParseSignal(object)
	if !signal.Stage.Active() || d.paused[Autopilot(signal.Stage)] {
		return nil
	}
	var err error
	switch {
	case c.checksum != Checksum:
		signal.Stage = autopilot.FailedDownload
	case signal.Stage == autopilot.Downloading:
		signal.Stage = autopilot.Cordoning
	case signal.Stage == autopilot.Cordoning:
		signal.Stage = autopilot.ApplyingUpdate
	case signal.Stage == autopilot.ApplyingUpdate:
		signal.Stage = autopilot.Restart
		c.release, err = k0sversion.Parse(signal.Version)
		c.starts, c.registered = c.starts+1, false
	default:
		signal.Stage = autopilot.Completed
	}
	if err != nil {
		return err
	}
	return d.signal(ctx, c, signal)
}

// signal writes the signal of a controller, and cordons or uncordons its Node.
func (d *Double) signal(ctx context.Context, c *controller, signal autopilot.Signal) error {
	if c.worker && (signal.Stage == autopilot.Cordoning || signal.Stage == autopilot.Completed) {
		node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: c.host}}
		if err := d.ensure(ctx, node, func() { node.Spec.Unschedulable = signal.Stage == autopilot.Cordoning }); err != nil {
			return err
		}
	}
	object := k0scluster.Empty(k0scluster.ControlNodeKind, c.name)
	return d.ensure(ctx, object, func() {
		annotate(object, autopilot.SignalAnnotation, fmt.Sprintf(
			`{"planId":%q,"command":{"k0supdate":{"version":%q}},"status":{"status":%q,"timestamp":%q}}`,
			signal.PlanID, signal.Version, signal.Stage, d.now().Format(time.RFC3339)))
	})
}

func annotate(object client.Object, key, value string) {
	object.SetAnnotations(labels.Merge(object.GetAnnotations(), labels.Set{key: value}))
}
