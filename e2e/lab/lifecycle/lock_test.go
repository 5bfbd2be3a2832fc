// SPDX-License-Identifier: Apache-2.0

package lifecycle

import (
	"context"
	"errors"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

func TestWithLock_IsExclusive(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	first, out := &Lab{Paths: layout.Paths{State: dir}}, &strings.Builder{}
	second := &Lab{Paths: layout.Paths{State: dir}, Out: out}
	err := first.withLock(t.Context(), func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 250*time.Millisecond)
		defer cancel()
		return second.withLock(ctx, func(context.Context) error {
			t.Error("two commands acquired the lock concurrently")
			return nil
		})
	})
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.ErrorContains(t, err, "process "+strconv.Itoa(os.Getpid()))
	assert.Equal(t, 1, strings.Count(out.String(), "waiting for process "+strconv.Itoa(os.Getpid())))

	other := &Lab{Paths: layout.Paths{State: dir + "-of-another"}}
	failure := errors.New("failed")
	require.ErrorIs(t, second.withLock(t.Context(), func(ctx context.Context) error {
		return other.withLock(ctx, func(context.Context) error { return failure })
	}), failure, "the lock must be released, and each lab must have its own lock")
}

func TestWithLock_WaitsForRelease(t *testing.T) {
	t.Parallel()
	lab := &Lab{Paths: layout.Paths{State: t.TempDir()}}
	lock, err := lab.acquireLock(t.Context())
	require.NoError(t, err)
	time.AfterFunc(50*time.Millisecond, func() { _ = lock.Close() })
	ran := false
	require.NoError(t, lab.withLock(t.Context(), func(context.Context) error {
		ran = true
		return nil
	}))
	assert.True(t, ran)
}
