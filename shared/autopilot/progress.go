// SPDX-License-Identifier: Apache-2.0

package autopilot

import (
	"slices"
	"time"
)

// ProgressAnnotation contains the [Progress] of an in-place update. On a Machine, the provider adds fields for its own
// recovery, and removing the annotation after a failure retries the update immediately.
const ProgressAnnotation = "k0smotron.io/in-place-update"

// The delay after a failed attempt doubles from minRetryDelay to maxRetryDelay.
const (
	minRetryDelay = time.Minute
	maxRetryDelay = 30 * time.Minute
)

// Progress is the state machine for the update of one controller or worker. An attempt moves forward through the stages,
// each of which has a deadline, and a failed attempt is retried with backoff.
type Progress struct {
	// ID is the Plan ID of the last attempt.
	ID string `json:"id,omitempty"`
	// Target is a fingerprint of the release, its URL and its checksums.
	Target string `json:"target,omitempty"`
	// Stage is the furthest stage of the attempt, or empty after the attempt has ended. Since is when it was observed.
	Stage Stage     `json:"stage,omitempty"`
	Since time.Time `json:"since,omitzero"`
	// Failures counts the failed attempts for Target. Failure explains the last one.
	Failures uint   `json:"failures,omitempty"`
	Failure  string `json:"failure,omitempty"`
	// RetryAt is the earliest time for the next attempt.
	RetryAt time.Time `json:"retryAt,omitzero"`
}

// InProgress reports whether an attempt has started and not ended.
func (p Progress) InProgress() bool { return p.Stage != "" }

// WithTarget forgets the failures of another target, so that a corrected spec takes effect immediately.
func (p Progress) WithTarget(target string) Progress {
	if target == p.Target {
		return p
	}
	return Progress{ID: p.ID, Target: target, Stage: p.Stage, Since: p.Since}
}

// IsBehind reports whether stage is later than the recorded one, or belongs to another attempt.
func (p Progress) IsBehind(id string, stage Stage) bool {
	return id != p.ID || slices.Index(stages(), stage) > slices.Index(stages(), p.Stage)
}

// Advance enters a stage and starts its deadline. The signal is untrusted, so an earlier stage is ignored: it would
// extend the deadline, and hide that the binary was replaced.
func (p Progress) Advance(id string, stage Stage, now time.Time) Progress {
	if p.IsBehind(id, stage) {
		p.ID, p.Stage, p.Since = id, stage, now.UTC()
	}
	return p
}

// Deadline returns the time at which the current stage times out.
func (p Progress) Deadline(timeout time.Duration) time.Time { return p.Since.Add(timeout) }

// IsOverdue reports whether the current stage has timed out.
func (p Progress) IsOverdue(timeout time.Duration, now time.Time) bool {
	return p.InProgress() && !now.Before(p.Deadline(timeout))
}

// Fail records a failed attempt and schedules the next one.
func (p Progress) Fail(cause string, now time.Time) Progress {
	const maxDoublings = 10 // Prevents an overflow.
	p.RetryAt = now.UTC().Add(min(minRetryDelay<<min(p.Failures, maxDoublings), maxRetryDelay))
	p.Failures, p.Failure = p.Failures+1, cause
	return p
}

// End ends the attempt. Store the result only after its Plan, signal and cordon have been removed.
func (p Progress) End() Progress {
	p.Stage, p.Since = "", time.Time{}
	return p
}

// stages lists all stages in order. The failures precede the replacement of the binary.
func stages() []Stage {
	return []Stage{
		Pending, Downloading, Cordoning, FailedDownload, Failed, Unknown, ApplyingUpdate, Restart, UnCordoning, Completed,
	}
}
