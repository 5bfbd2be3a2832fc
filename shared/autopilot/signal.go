// SPDX-License-Identifier: Apache-2.0

package autopilot

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/shared/limits"
	"github.com/k0smotron/k0smotron/shared/record"
)

// Annotations of a ControlNode or Node.
const (
	// SignalAnnotation contains the command and its status as JSON.
	SignalAnnotation = "k0sproject.io/autopilot-signal-data"
	// SignalVersionAnnotation contains the version of the signal format.
	SignalVersionAnnotation = "k0sproject.io/autopilot-signal-version"
)

// Resumed on a ControlNode or Node is the attempt and the stage that [Resume] has repeated. It is written with the signal.
var Resumed = record.Format[Progress]{Key: ProgressAnnotation, Version: 1}

// resumeAfter is how long a running node may remain in a stage that normally takes seconds.
const resumeAfter = time.Minute

// Stage is the progress of an update. It is empty if there is no signal.
type Stage string

// The stages of a successful update in order, followed by the failures.
const (
	// Pending means that k0s on the node has not responded to the signal.
	Pending Stage = "Pending"
	// Downloading means that the node downloads and verifies the binary.
	Downloading Stage = "Downloading"
	// Cordoning means that the Node is cordoned and drained. k0s retries the drain indefinitely.
	Cordoning Stage = "Cordoning"
	// ApplyingUpdate means that the node replaces the binary. k0s keeps no copy of the old one.
	ApplyingUpdate Stage = "ApplyingUpdate"
	// Restart means that k0s has not yet started with exactly the requested version.
	Restart Stage = "Restart"
	// UnCordoning means that the requested version runs and the Node is about to be uncordoned.
	UnCordoning Stage = "UnCordoning"
	// Completed means that the requested version runs.
	Completed Stage = "Completed"
	// FailedDownload means an HTTP or disk error, a checksum mismatch, or a minute without data. k0s logs the cause only
	// on the node.
	FailedDownload Stage = "FailedDownload"
	// Failed means that k0s has abandoned the command for another reason.
	Failed Stage = "Failed"
	// Unknown stands for a malformed signal or an unrecognized stage.
	Unknown Stage = "Unknown"
)

// Active reports whether k0s may still drain or restart the node.
func (s Stage) Active() bool { return s != "" && s != Completed && !s.Failed() }

// Failed reports whether k0s has abandoned the update without replacing the binary.
func (s Stage) Failed() bool { return s == FailedDownload || s == Failed }

// Abortable reports whether the old binary is known to be in place.
func (s Stage) Abortable() bool {
	return s == "" || s == Pending || s == Downloading || s == Cordoning || s.Failed()
}

// Cordons reports whether autopilot keeps the Node cordoned in this stage.
func (s Stage) Cordons() bool { return s == Cordoning || s.Active() && !s.Abortable() }

// Signal is the most recent autopilot command for a node. The zero value means that there is none.
type Signal struct {
	// PlanID is the ID of the Plan that sent the command.
	PlanID string
	// Version is the requested k0s release. It is empty for other commands.
	Version string
	// Stage does not move backward when [Resume] repeats earlier stages.
	Stage Stage
	// ResumeAt is the time after which [Resume] has an effect, or zero. It is based on the node's clock.
	ResumeAt time.Time
}

// Owned reports whether k0smotron created the Plan that sent the signal.
func (s Signal) Owned() bool { return strings.HasPrefix(s.PlanID, IDPrefix) }

// Interrupted reports whether the update requires [Resume], provided that k0s is running on the node.
func (s Signal) Interrupted(now time.Time) bool { return !s.ResumeAt.IsZero() && now.After(s.ResumeAt) }

// signalData has the field order of k0s, because package nodepolicy compares the encoded commands.
type signalData struct {
	PlanID  string          `json:"planId"`
	Created string          `json:"created"`
	Command json.RawMessage `json:"command"`
	Status  signalStatus    `json:"status"`
}

type signalStatus struct {
	Stage     Stage  `json:"status"`
	Timestamp string `json:"timestamp"`
}

// ParseSignal returns the signal of a ControlNode or Node.
func ParseSignal(object metav1.Object) Signal {
	signal, _ := parseSignal(object.GetAnnotations())
	return signal
}

func parseSignal(annotations map[string]string) (Signal, signalData) {
	data := signalData{Status: signalStatus{Stage: Pending}}
	if annotations[SignalAnnotation] == "" {
		return Signal{}, data
	}
	var command struct {
		Update struct {
			Version string `json:"version"`
		} `json:"k0supdate"`
	}
	if json.Unmarshal([]byte(annotations[SignalAnnotation]), &data) != nil ||
		json.Unmarshal(data.Command, &command) != nil {
		return Signal{Stage: Unknown}, data
	}
	stage := data.Status.Stage
	if !slices.Contains(stages(), stage) {
		stage = Unknown
	}
	signal := Signal{PlanID: limits.Line(data.PlanID), Version: limits.Line(command.Update.Version), Stage: stage}
	resumed := resumedStage(annotations, data.PlanID)
	if resumed != "" && (stage.Abortable() || stage == ApplyingUpdate) {
		signal.Stage = resumed
	}
	if since, err := time.Parse(time.RFC3339, data.Status.Timestamp); err == nil && isResumable(stage, resumed) {
		signal.ResumeAt = since.Add(resumeAfter)
	}
	return signal, data
}

// resumedStage returns the stage in which the update of a Plan was last resumed, or "".
func resumedStage(annotations map[string]string, planID string) Stage {
	resumed, err := Resumed.Decode(annotations[Resumed.Key])
	if errors.Is(err, record.ErrNewer) {
		return Restart // Assume that the binary was replaced.
	}
	if resumed.ID == planID && (resumed.Stage == ApplyingUpdate || resumed.Stage == Restart) {
		return resumed.Stage
	}
	return ""
}

// isResumable allows only one repeated restart, because the binary may contain a different version.
func isResumable(stage, resumed Stage) bool {
	return stage == ApplyingUpdate || (stage == Restart && resumed != Restart) || (stage.Failed() && resumed != "")
}
