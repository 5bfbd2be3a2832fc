// SPDX-License-Identifier: Apache-2.0

package autopilot

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/record"
)

// Object returns an empty ControlNode or Node with the target's name.
func (t Target) Object() client.Object {
	if t.Role == Controllers {
		return named("ControlNode", t.Name)
	}
	node := &corev1.Node{}
	node.Name = t.Name
	return node
}

// Clear removes the signal of a Plan from a ControlNode or Node, and ignores the signal of another Plan. It returns a
// conflict if object is stale, so it stops an update whose stage is [Stage.Abortable]. Delete the Plan first.
//
// Also call Clear after a completed update: Node credentials can change the status of a remaining signal, and thereby
// repeat its command.
func Clear(ctx context.Context, applier *apply.Applier, object client.Object, planID string) error {
	if ParseSignal(object).PlanID != planID {
		return nil
	}
	return applier.Edit(ctx, object, func() {
		annotations := object.GetAnnotations()
		for _, key := range []string{SignalAnnotation, SignalVersionAnnotation, Resumed.Key} {
			delete(annotations, key)
		}
		object.SetAnnotations(annotations)
	})
}

// Uncordon makes a Node schedulable. It returns a conflict if node is stale.
func Uncordon(ctx context.Context, applier *apply.Applier, node *corev1.Node) error {
	return applier.Edit(ctx, node, func() { node.Spec.Unschedulable = false })
}

// Resume repeats an interrupted update of a Plan from the download, and otherwise is a no-op. It returns a conflict if
// object is stale. Call it only while k0s is running on the node and the version is still desired, so that it does not
// overwrite a binary that an operator has restored.
//
// k0s renames the binary and then updates the signal. After a power loss or a write conflict between those steps, it
// remains in [ApplyingUpdate]. If a power loss undoes the rename, it remains in [Restart]. Repeating the update is
// correct in both cases, and does not restart a node that already runs the requested version.
func Resume(ctx context.Context, applier *apply.Applier, object client.Object, planID string, now time.Time) error {
	signal, data := parseSignal(object.GetAnnotations())
	if signal.PlanID != planID || !signal.Interrupted(now) {
		return nil
	}
	if err := Resumed.Check(object); errors.Is(err, record.ErrNewer) {
		return err
	}
	data.Status = signalStatus{Stage: Downloading, Timestamp: now.UTC().Format(time.RFC3339)}
	encoded, err := json.Marshal(data)
	if err != nil {
		return fmt.Errorf("encoding the autopilot signal of %s: %w", object.GetName(), err)
	}
	return applier.Edit(ctx, object, func() {
		object.SetAnnotations(labels.Merge(object.GetAnnotations(), labels.Set{
			SignalAnnotation: string(encoded), Resumed.Key: Resumed.Encode(Progress{ID: planID, Stage: signal.Stage}),
		}))
	})
}
