// SPDX-License-Identifier: Apache-2.0

// Package soak contains the clients, the checker and the fault schedule of the robustness test. The scenarios that
// inject the faults are in scenarios/soak.
package soak

import (
	"fmt"
	"slices"
	"time"
)

// Version is the state of one key. The zero Value and Revision mean that the key does not exist.
type Version struct {
	Key string `json:"key"`
	// Value is unique to the update that wrote it.
	Value string `json:"value,omitempty"`
	// Revision is the resourceVersion, which is etcd's revision.
	Revision int64 `json:"revision,omitempty"`
}

// Verb is the type of a request.
type Verb string

// Request types. Get reads from etcd, while List is a consistent read from the API server's watch cache.
const (
	Get    Verb = "get"
	List   Verb = "list"
	Update Verb = "update"
)

// Operation is a request and its response.
type Operation struct {
	// Version was read or written. An update has a Revision only if it was acknowledged.
	Version

	Client int  `json:"client"`
	Verb   Verb `json:"verb"`
	// Call and Return are relative to the start of the history.
	Call   time.Duration `json:"call"`
	Return time.Duration `json:"return"`
	// Expected is the revision that an update requires.
	Expected int64 `json:"expected,omitempty"`
	// Conflict is true if an update was rejected because the key had another revision.
	Conflict bool `json:"conflict,omitempty"`
	// Error is any other failure. A failed update may still take effect, even after it has returned.
	Error string `json:"error,omitempty"`
}

func (o Operation) succeeded() bool { return o.Error == "" && !o.Conflict }

func (o Operation) acknowledged() bool { return o.Verb == Update && o.succeeded() }

// Watch is a stream of events for all keys. It continues across reconnections, until its revision expires.
type Watch struct {
	// From is the revision after which the watch started.
	From int64 `json:"from"`
	// Through is the highest revision of an event or bookmark, or From if there was none.
	Through int64     `json:"through"`
	Events  []Version `json:"events"`
}

func (w Watch) covers(revision int64) bool { return w.From < revision && revision <= w.Through }

// History contains everything that the clients observed. It ends with a successful read of each key.
type History struct {
	Start time.Time `json:"start"`
	// Duration is the time during which the clients sent updates.
	Duration   time.Duration `json:"duration"`
	Initial    []Version     `json:"initial"`
	Operations []Operation   `json:"operations"`
	Watches    []Watch       `json:"watches"`
}

// Outage is a period in which no client's update was acknowledged.
type Outage struct{ Start, Duration time.Duration }

// Outages returns the outages that lasted at least minimum, in chronological order.
func (h History) Outages(minimum time.Duration) []Outage {
	times := []time.Duration{0, h.Duration}
	for _, operation := range h.Operations {
		if operation.acknowledged() {
			times = append(times, operation.Return)
		}
	}
	slices.Sort(times)
	var outages []Outage
	for i, end := range times[1:] {
		if end-times[i] >= minimum {
			outages = append(outages, Outage{Start: times[i], Duration: end - times[i]})
		}
	}
	return outages
}

// Summary contains the totals of a history.
type Summary struct {
	Reads, Updates, Conflicts, Failures, Events, Watches int
	// Unwatched counts the updates outside all watches, which skip ahead when their revision expires.
	Unwatched     int
	LongestOutage time.Duration
}

// Summary counts the operations and events.
func (h History) Summary() Summary {
	s := Summary{Watches: len(h.Watches)}
	for _, operation := range h.Operations {
		switch {
		case operation.Error != "":
			s.Failures++
		case operation.Conflict:
			s.Conflicts++
		case operation.Verb == Update:
			s.Updates++
			if !slices.ContainsFunc(h.Watches, func(w Watch) bool { return w.covers(operation.Revision) }) {
				s.Unwatched++
			}
		default:
			s.Reads++
		}
	}
	for _, watch := range h.Watches {
		s.Events += len(watch.Events)
	}
	for _, outage := range h.Outages(0) {
		s.LongestOutage = max(s.LongestOutage, outage.Duration)
	}
	return s
}

func (s Summary) String() string {
	return fmt.Sprintf(
		"%d reads, %d updates (%d unwatched), %d conflicts, %d failed; %d events in %d watches; longest outage %.1f s",
		s.Reads, s.Updates, s.Unwatched, s.Conflicts, s.Failures, s.Events, s.Watches, s.LongestOutage.Seconds())
}
