// SPDX-License-Identifier: Apache-2.0

package soak

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

// checkTimeout limits the search for one key. Exceeding it fails the check.
const checkTimeout = 2 * time.Minute

// Errors that [History.Check] returns.
var (
	ErrNotLinearizable = errors.New("the history is not linearizable")
	ErrWatch           = errors.New("a watch differs from the committed updates")
	ErrInconclusive    = errors.New("the check is inconclusive")
)

// Check verifies that the operations are linearizable, and that each watch received exactly the committed updates in
// its range of revisions, in order. The watches must cover 90% of the acknowledged updates.
func (h History) Check() error {
	var errs []error
	if s := h.Summary(); s.Reads == 0 || s.Updates == 0 || s.Events == 0 || s.Unwatched > s.Updates/10 {
		errs = append(errs, fmt.Errorf("%w: %s", ErrInconclusive, s))
	}
	operations := h.resolve()
	// Keys are independent. Checking them in turn limits the memory, which is quadratic in the number of operations.
	for _, initial := range h.Initial {
		switch porcupine.CheckOperationsTimeout(register(initial), forKey(operations, initial.Key), checkTimeout) {
		case porcupine.Illegal:
			errs = append(errs, fmt.Errorf("%w: key %s", ErrNotLinearizable, initial.Key))
		case porcupine.Unknown:
			errs = append(errs, fmt.Errorf("%w: key %s took over %s", ErrInconclusive, initial.Key, checkTimeout))
		case porcupine.Ok:
		}
	}
	for _, watch := range h.Watches {
		errs = append(errs, watch.check(operations))
	}
	return errors.Join(errs...)
}

// resolve returns the operations with a known result. A failed update whose value was observed took effect at some
// time after its call. Other failed updates are omitted, which keeps the search small. That is exact, because a value
// can be overwritten only by a client that has read its revision, and the history ends with a read.
func (h History) resolve() []Operation {
	observed := map[string]int64{}
	for _, watch := range h.Watches {
		for _, event := range watch.Events {
			observed[event.Value] = event.Revision
		}
	}
	for _, operation := range h.Operations {
		if operation.succeeded() {
			observed[operation.Value] = operation.Revision
		}
	}
	var resolved []Operation
	for _, operation := range h.Operations {
		if revision, found := observed[operation.Value]; found && operation.Verb == Update && operation.Error != "" {
			operation.Revision, operation.Error, operation.Return = revision, "", math.MaxInt64/2
		}
		if operation.Error == "" {
			resolved = append(resolved, operation)
		}
	}
	return resolved
}

func forKey(operations []Operation, key string) []porcupine.Operation {
	var selected []porcupine.Operation
	for _, o := range operations {
		if o.Key == key {
			selected = append(selected, porcupine.Operation{
				ClientId: o.Client, Input: o, Call: int64(o.Call), Return: int64(o.Return),
			})
		}
	}
	return selected
}

// register models one key as a compare-and-swap register with increasing revisions.
func register(initial Version) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return initial },
		Step: func(state, input, _ any) (bool, any) {
			current, _ := state.(Version)
			switch o, _ := input.(Operation); {
			case o.Verb != Update:
				return o.Version == current, current
			case o.Conflict:
				return o.Expected != current.Revision, current
			default:
				return o.Expected == current.Revision && o.Revision > current.Revision, o.Version
			}
		},
		DescribeOperation: func(input, _ any) string { return fmt.Sprintf("%+v", input) },
	}
}

func (w Watch) check(operations []Operation) error {
	var committed []Version
	for _, o := range operations {
		if o.acknowledged() && w.covers(o.Revision) {
			committed = append(committed, o.Version)
		}
	}
	slices.SortFunc(committed, func(a, b Version) int { return cmp.Compare(a.Revision, b.Revision) })
	describe := func(versions []Version, i int) string {
		if i >= len(versions) {
			return "nothing"
		}
		return fmt.Sprintf("%+v", versions[i])
	}
	for i := range max(len(committed), len(w.Events)) {
		if got, want := describe(w.Events, i), describe(committed, i); got != want {
			return fmt.Errorf("%w: the watch from revision %d received %s instead of %s", ErrWatch, w.From, got, want)
		}
	}
	return nil
}

// Save writes history.json to dir, and Porcupine's visualization <key>.html for each key that is not linearizable.
func (h History) Save(dir string) error {
	text, err := json.Marshal(h)
	if err != nil {
		return fmt.Errorf("encoding the history: %w", err)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("saving the history: %w", err)
	}
	errs := []error{os.WriteFile(filepath.Join(dir, "history.json"), text, 0o644)}
	operations := h.resolve()
	for _, initial := range h.Initial {
		model := register(initial)
		result, info := porcupine.CheckOperationsVerbose(model, forKey(operations, initial.Key), checkTimeout)
		if result == porcupine.Illegal {
			errs = append(errs, porcupine.VisualizePath(model, info, filepath.Join(dir, initial.Key+".html")))
		}
	}
	return errors.Join(errs...)
}
