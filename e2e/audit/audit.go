// SPDX-License-Identifier: Apache-2.0

// Package audit reads the management cluster's audit log to count the requests of each manager. The log also covers
// requests that libraries send on a manager's behalf.
package audit

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"
)

// Request is a completed API request or an established watch.
type Request struct {
	At   time.Time
	User string
	Verb string
	// Resource has the form resource[/subresource]. It is empty for non-resource requests, which have only a Path.
	Resource, Namespace, Name string
	Path                      string
	Code                      int
}

// String returns the verb, the target and the response code.
func (r Request) String() string {
	if r.Resource == "" {
		return fmt.Sprintf("%s %s %d", r.Verb, r.Path, r.Code)
	}
	return strings.TrimRight(fmt.Sprintf("%s %s %s/%s %d", r.Verb, r.Resource, r.Namespace, r.Name, r.Code), " /")
}

// Window is an inclusive time range. A zero From or To leaves that side unbounded.
type Window struct{ From, To time.Time }

func (w Window) contains(at time.Time) bool {
	return !at.Before(w.From) && (w.To.IsZero() || !at.After(w.To))
}

type event struct {
	Stage     string    `json:"stage"`
	Verb      string    `json:"verb"`
	Path      string    `json:"requestURI"`
	Received  time.Time `json:"requestReceivedTimestamp"`
	User      struct{ Username string }
	ObjectRef struct {
		Resource, Subresource, Namespace, Name string
	}
	ResponseStatus struct{ Code int }
}

// ReadFile is like [Read], but reads the log at path.
func ReadFile(path string, window Window) ([]Request, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("reading audit log: %w", err)
	}
	defer file.Close()
	return Read(file, window)
}

// Read returns the requests received within the window. It ignores an incomplete last line, which the API server may still
// be writing. Any other malformed line is an error.
func Read(log io.Reader, window Window) ([]Request, error) {
	var requests []Request
	lines := bufio.NewReader(log)
	for {
		line, err := lines.ReadBytes('\n')
		if err == io.EOF {
			return requests, nil
		}
		if err != nil {
			return nil, fmt.Errorf("reading audit log: %w", err)
		}
		var e event
		if err := json.Unmarshal(line, &e); err != nil {
			return nil, fmt.Errorf("reading audit log: %w", err)
		}
		if !e.isCountedStage() || !window.contains(e.Received) {
			continue
		}
		requests = append(requests, e.request())
	}
}

// isCountedStage selects one audit event per request: the start of a watch, or the completion of any other request.
func (e event) isCountedStage() bool {
	if e.Verb == "watch" {
		return e.Stage == "ResponseStarted"
	}
	return e.Stage == "ResponseComplete" || e.Stage == "Panic"
}

func (e event) request() Request {
	resource := e.ObjectRef.Resource
	if e.ObjectRef.Subresource != "" {
		resource += "/" + e.ObjectRef.Subresource
	}
	return Request{
		At: e.Received, User: e.User.Username, Verb: e.Verb, Resource: resource,
		Namespace: e.ObjectRef.Namespace, Name: e.ObjectRef.Name, Path: e.Path, Code: e.ResponseStatus.Code,
	}
}

// ByServiceAccountNamespace returns the requests sent by the ServiceAccounts of a namespace.
func ByServiceAccountNamespace(namespace string, requests []Request) []Request {
	return filter(requests, func(r Request) bool {
		return strings.HasPrefix(r.User, "system:serviceaccount:"+namespace+":")
	})
}

// ForObject returns the requests for objects named "<name>" or "<name>-*", and the requests that name no object.
func ForObject(name string, requests []Request) []Request {
	return filter(
		requests,
		func(r Request) bool { return r.Name == "" || r.Name == name || strings.HasPrefix(r.Name, name+"-") },
	)
}

// Writes returns the mutating requests, excluding Events, leader election and the access reviews for metrics scrapes.
func Writes(requests []Request) []Request {
	return filter(requests, func(r Request) bool {
		mutates := slices.Contains([]string{"create", "update", "patch", "delete", "deletecollection"}, r.Verb)
		return mutates && r.Resource != "events" && !r.isBackground()
	})
}

// Reads returns the GET and LIST requests for resources other than Leases.
func Reads(requests []Request) []Request {
	return filter(requests, func(r Request) bool {
		return (r.Verb == "get" || r.Verb == "list") && r.Resource != "" && !r.isBackground()
	})
}

// UnexpectedWhenIdle returns the requests that an idle leader must not send: everything except watches, Lease renewals and
// the access reviews for metrics scrapes.
func UnexpectedWhenIdle(requests []Request) []Request {
	return filter(requests, func(r Request) bool {
		switch r.Resource {
		case "leases":
			return r.Verb != "update" && r.Verb != "patch"
		case "tokenreviews", "subjectaccessreviews":
			return r.Verb != "create"
		default:
			return r.Verb != "watch"
		}
	})
}

// Count returns the number of requests for each "<verb> <resource>".
func Count(requests []Request) map[string]int {
	count := map[string]int{}
	for _, r := range requests {
		count[r.Verb+" "+r.Resource]++
	}
	return count
}

// isBackground reports whether the request is for leader election or authorizes a metrics scrape.
func (r Request) isBackground() bool {
	return slices.Contains([]string{"leases", "tokenreviews", "subjectaccessreviews"}, r.Resource)
}

func filter(requests []Request, matches func(Request) bool) []Request {
	var kept []Request
	for _, r := range requests {
		if matches(r) {
			kept = append(kept, r)
		}
	}
	return kept
}
