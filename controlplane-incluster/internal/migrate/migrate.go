// SPDX-License-Identifier: Apache-2.0

// Package migrate implements k0smotron-migrate, which hands the clusters of k0sproject's k0smotron ("upstream") over to
// this project's providers. Package planner decides what to write, and this package performs the I/O.
//
// apply.go and rollback.go list the steps. Each step is idempotent, and is recorded before it starts and after it ends.
package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/migrate/planner"
)

// Migration migrates one management cluster.
type Migration struct {
	// Client is an uncached client with administrator permissions.
	Client client.Client
	// Logs returns the output of a container.
	Logs func(ctx context.Context, pod *corev1.Pod, container string) ([]byte, error)
	// Out receives the plan and the progress.
	Out io.Writer
	// Dir contains the backup and the progress.
	Dir string
	// Skip lists the clusters, as namespace/name, that Apply leaves at their current step.
	Skip []string
	// Timeout limits each wait, and Interval is the delay between its attempts.
	Timeout, Interval time.Duration

	plan     *planner.Plan
	progress progress
}

type step struct {
	// id identifies the step in the stored progress.
	id    string
	title string
	run   func(context.Context) error
}

func (m *Migration) printf(format string, args ...any) {
	_, _ = fmt.Fprintf(m.Out, format+"\n", args...)
}

func (m *Migration) run(ctx context.Context, steps []step) error {
	for i, s := range steps {
		if m.progress.Steps[s.id] == done {
			continue
		}
		m.printf("[%d/%d] %s", i+1, len(steps), s.title)
		if err := m.record(ctx, s.id, started); err != nil {
			return err
		}
		if err := s.run(ctx); err != nil {
			return fmt.Errorf("step %d: %w", i+1, err)
		}
		if err := m.record(ctx, s.id, done); err != nil {
			return err
		}
	}
	return nil
}

// permanentError is an error that waiting does not resolve.
type permanentError struct{ error }

// reportInterval limits the progress messages of a wait.
const reportInterval = 10 * time.Second

// until retries an idempotent operation until it succeeds, and prints the cause of a long wait.
func (m *Migration) until(ctx context.Context, try func() error) error {
	deadline, report := time.After(m.Timeout), time.Tick(reportInterval)
	for reported := ""; ; {
		err := try()
		if err == nil || errors.As(err, &permanentError{}) {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-deadline:
			return fmt.Errorf("timed out after %s: %w", m.Timeout, err)
		case <-report:
			if reported != err.Error() {
				reported = err.Error()
				m.printf("      waiting: %s", reported)
			}
		case <-time.After(m.Interval):
		}
	}
}

// operation is an idempotent request or check for one object.
type operation func(context.Context, planner.Object) error

// each completes the operations in order, each for all objects.
func (m *Migration) each(ctx context.Context, objects planner.Objects, operations ...operation) error {
	for _, do := range operations {
		for _, object := range objects {
			err := m.until(ctx, func() error {
				if err := do(ctx, object); err != nil {
					return fmt.Errorf("%s: %w", planner.Describe(object), err)
				}
				return nil
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}
