// SPDX-License-Identifier: Apache-2.0

// Package preview returns the effects of a spec change as admission warnings in a server-side dry run.
package preview

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"
	"unicode"

	"k8s.io/utils/ptr"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/webhook/admission"
)

const (
	// timeout leaves time for validation within the ten seconds that the API server waits for a webhook.
	timeout = 4 * time.Second
	// maxConcurrent limits the memory that dry runs can use, because each one reads as much as a reconcile.
	maxConcurrent = 4
)

var errBusy = errors.New("too many previews are running; try again")

// Func describes what a controller would do after an update. It must not write anything or modify its arguments.
type Func[T client.Object] func(ctx context.Context, before, after T) ([]string, error)

// WithEffects returns a validator that also reports effects for each valid dry run that changes the spec. An error from
// effects becomes a warning, so a dry run is accepted whenever the real request would be. effects may be nil.
func WithEffects[T client.Object](validator admission.Validator[T], effects Func[T]) admission.Validator[T] {
	if effects == nil {
		return validator
	}
	return previewer[T]{
		Validator: validator, effects: effects, slots: make(chan struct{}, maxConcurrent), active: &sync.Map{},
	}
}

type previewer[T client.Object] struct {
	admission.Validator[T]

	effects Func[T]
	slots   chan struct{}
	// active maps each namespace with a running preview to a channel that is closed when the preview ends.
	active *sync.Map
}

// ValidateUpdate implements admission.Validator.
func (p previewer[T]) ValidateUpdate(ctx context.Context, before, after T) (admission.Warnings, error) {
	warnings, err := p.Validator.ValidateUpdate(ctx, before, after)
	if err != nil || !isRequested(ctx, after) || before.GetGeneration() == after.GetGeneration() {
		return warnings, err
	}
	effects, err := p.run(ctx, before, after)
	if err != nil {
		effects = []string{"cannot preview this change: " + err.Error()}
	}
	for _, effect := range effects {
		// The API server drops warnings that contain control characters.
		warnings = append(warnings, strings.Join(strings.FieldsFunc(effect, unicode.IsControl), " "))
	}
	return warnings, nil
}

func (p previewer[T]) run(ctx context.Context, before, after T) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	// One preview runs per namespace, so that a tenant cannot occupy all slots.
	done := make(chan struct{})
	defer close(done)
	for {
		other, busy := p.active.LoadOrStore(after.GetNamespace(), done)
		if !busy {
			break
		}
		ended, _ := other.(chan struct{})
		select {
		case <-ended:
		case <-ctx.Done():
			return nil, errBusy
		}
	}
	defer p.active.Delete(after.GetNamespace())
	select {
	case p.slots <- struct{}{}:
		defer func() { <-p.slots }()
		return p.effects(ctx, before, after)
	case <-ctx.Done():
		return nil, errBusy
	}
}

// isRequested reports whether the request is a dry run, other than those with which Cluster API detects changes.
func isRequested(ctx context.Context, object client.Object) bool {
	request, err := admission.RequestFromContext(ctx)
	_, fromTopology := object.GetAnnotations()[clusterv1.TopologyDryRunAnnotation]
	return err == nil && ptr.Deref(request.DryRun, false) && !fromTopology
}
