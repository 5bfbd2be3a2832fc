// SPDX-License-Identifier: Apache-2.0

package conditions_test

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/shared/conditions"
)

func TestFailure(t *testing.T) {
	t.Parallel()
	require.NoError(t, conditions.Failure("Why", nil))
	cause := errors.New("boom")
	err := conditions.Failure("Why", cause)
	require.ErrorIs(t, err, cause)
	require.EqualError(t, err, "boom")
	var failure *conditions.FailureError
	require.ErrorAs(t, err, &failure)
	assert.Equal(t, "Why", failure.Reason)
}

func TestWaiting(t *testing.T) {
	t.Parallel()
	assert.EqualError(t, conditions.Waiting("Why", "waiting for the CA", 0), "waiting for the CA")
}

func TestFromError(t *testing.T) {
	t.Parallel()
	err := errors.New("failed at 2030-01-01T12:00:00Z")
	assert.Equal(t, conditions.Unknown(conditions.InternalError, "failed at <time>"), conditions.FromError(err))
	assert.Equal(
		t,
		conditions.False("Invalid", "failed at <time>"),
		conditions.FromError(conditions.Failure("Invalid", err)),
	)
	assert.Equal(t, conditions.False("Waiting", "no CA"), conditions.FromError(conditions.Waiting("Waiting", "no CA", 0)))
}
