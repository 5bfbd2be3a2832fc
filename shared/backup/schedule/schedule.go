// SPDX-License-Identifier: Apache-2.0

// Package schedule determines when a cluster's next backup is due: its cron schedule, its offset and its retries.
package schedule

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/robfig/cron/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

const (
	maxOffset = time.Hour
	// The delay of a retry doubles from firstRetry, at most maxDoublings times.
	firstRetry, maxDoublings = time.Minute, 6
)

// Schedule is the progress of one cluster's spec.backup.schedule. It is stored in the catalog.
type Schedule struct {
	Cron string `json:"cron"`
	// OffsetSeconds delays every time in Cron, so that clusters with the same schedule start at different times.
	OffsetSeconds int64 `json:"offsetSeconds,omitempty"`
	// Since is when Cron was set. Last is when the most recent finished scheduled backup started, or else Since.
	Since metav1.Time `json:"since"`
	Last  metav1.Time `json:"last"`
	// Failures counts the scheduled backups that have failed since the last verified snapshot. Retry is the next attempt.
	Failures uint        `json:"failures,omitempty"`
	Retry    metav1.Time `json:"retry,omitzero"`
}

// New starts a schedule. The offset depends only on text and cluster, and is less than an hour and than the shortest
// interval. A schedule with an empty or invalid text is never due.
func New(text string, cluster types.NamespacedName, now time.Time) Schedule {
	s := Schedule{Cron: text, Since: metav1.NewTime(now), Last: metav1.NewTime(now)}
	if times, err := parse(text); err == nil {
		sum := sha256.Sum256([]byte(cluster.String()))
		s.OffsetSeconds = int64(binary.BigEndian.Uint32(sum[:])) % int64(offsetRange(times).Seconds())
	}
	return s
}

// offsetRange examines one day, because intervals of less than an hour repeat daily.
func offsetRange(times cron.Schedule) time.Duration {
	shortest, first := maxOffset, times.Next(time.Unix(0, 0).UTC())
	for at := first; shortest > time.Minute && at.Sub(first) <= 24*time.Hour; at = times.Next(at) {
		shortest = min(shortest, times.Next(at).Sub(at))
	}
	return shortest
}

// Next returns the first scheduled time after a given time, including the offset, or the zero time if there is none.
func (s *Schedule) Next(after time.Time) time.Time {
	times, err := parse(s.Cron)
	if err != nil {
		return time.Time{}
	}
	offset := time.Duration(s.OffsetSeconds) * time.Second
	return times.Next(after.UTC().Add(-offset)).Add(offset)
}

// Due returns when the next backup or retry should start, or the zero time. Missed times result in one backup.
func (s *Schedule) Due() time.Time {
	next := s.Next(s.Last.Time)
	if !s.Retry.IsZero() && s.Retry.Time.Before(next) {
		return s.Retry.UTC()
	}
	return next
}

// RecordFailure schedules a retry.
func (s *Schedule) RecordFailure(now time.Time) {
	s.Retry = metav1.NewTime(now.Add(firstRetry << min(s.Failures, maxDoublings)))
	s.Failures++
}

// RecordSuccess cancels any retry.
func (s *Schedule) RecordSuccess() { s.Failures, s.Retry = 0, metav1.Time{} }

// Validate checks spec.backup.schedule. It rejects time zones, dates that never occur, and intervals below a minute.
func Validate(text string) error {
	_, err := parse(text)
	return err
}

func parse(text string) (cron.Schedule, error) {
	const format = `use five cron fields in UTC, such as "0 3 * * *", or a macro such as "@daily"`
	if strings.Contains(text, "TZ=") {
		return nil, errors.New("time zones are not supported; " + format)
	}
	times, err := cron.ParseStandard(text)
	if err != nil {
		return nil, fmt.Errorf("%w; %s", err, format)
	}
	if constant, ok := times.(cron.ConstantDelaySchedule); ok {
		times = every(constant.Delay)
	}
	switch first := times.Next(time.Unix(0, 0).UTC()); {
	case first.IsZero():
		return nil, errors.New("this date never occurs; " + format)
	case times.Next(first).Sub(first) < time.Minute:
		return nil, errors.New("the interval must be at least one minute")
	}
	return times, nil
}

// every gives "@every" fixed times. If they followed the previous backup, a manager outage would align all clusters.
type every time.Duration

func (e every) Next(after time.Time) time.Time {
	return after.Truncate(time.Duration(e)).Add(time.Duration(e))
}
