// SPDX-License-Identifier: Apache-2.0

package testenv

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// RunPeriodically calls step in the background until the test ends, to simulate another controller. Errors fail the
// test unless they result from a race with another writer.
func RunPeriodically(t testing.TB, interval time.Duration, step func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	t.Cleanup(func() {
		cancel()
		<-done
	})
	go func() {
		defer close(done)
		for {
			if err := step(ctx); isUnexpected(ctx, err) {
				t.Errorf("simulated controller failed: %v", err)
			}
			select {
			case <-ctx.Done():
				return
			case <-time.After(interval):
			}
		}
	}()
}

// isUnexpected reports whether err contains an error that a retry would not resolve.
func isUnexpected(ctx context.Context, err error) bool {
	if err == nil || ctx.Err() != nil {
		return false
	}
	var joined interface{ Unwrap() []error }
	if errors.As(err, &joined) {
		return slices.ContainsFunc(joined.Unwrap(), func(one error) bool { return isUnexpected(ctx, one) })
	}
	return !apierrors.IsConflict(err) && !apierrors.IsNotFound(err) && !apierrors.IsAlreadyExists(err)
}
