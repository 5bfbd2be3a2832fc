// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/k0smotron/k0smotron/shared/testenv"
)

// eventMatcher returns a function that reconciles to a steady state and matches the new Events against patterns. Each Event
// must have exactly one log line, and further reconciles must produce neither.
func (f *fixture) eventMatcher() func(patterns ...string) {
	seen := 0
	return func(patterns ...string) {
		f.t.Helper()
		f.settle()
		f.settle()
		recorded := testenv.Events(f.t, f.management, f.config())[seen:]
		require.Len(f.t, recorded, len(patterns))
		require.Len(f.t, f.logs[seen:], len(patterns))
		for i, pattern := range patterns {
			assert.Regexp(f.t, "^"+pattern, recorded[i])
			reason, _, _ := strings.Cut(recorded[i], ":")
			assert.Contains(f.t, f.logs[seen+i], `"reason"="`+reason+`"`)
		}
		seen += len(patterns)
	}
}

func TestEvents_MachineLifecycle(t *testing.T) {
	t.Parallel()
	worker, joining := newWorkerFixture(t), newControllerFixture(t)
	worker.setUpWorker()
	joining.setUpJoining()
	for _, f := range []*fixture{worker, joining} {
		expect := f.eventMatcher()
		expect("JoinTokenGenerated", "JoinTokenActivated", "DataSecretCreated: Created .* for Machine "+name)
		token := f.joinToken().Token

		f.clock.Step(time.Minute)
		expect()
		f.clock.Step(7 * time.Minute)
		expect("JoinTokenExtended: .*" + token.ID)

		f.setDataSecretName()
		require.NoError(t, f.management.Delete(t.Context(), f.secret(name)))
		require.NoError(t, f.workload.Delete(t.Context(), &f.tokens()[0]))
		expect("JoinTokenActivated", "DataSecretCreated: Recreated")

		f.changeMachine(name, hasNode)
		expect("JoinTokenRevoked: .* has joined")
		f.clock.Step(72 * time.Hour)
		expect()
		assert.NotContains(t, strings.Join(f.logs, "\n"), token.Secret)
	}
}

func TestEvents_InitLock(t *testing.T) {
	t.Parallel()
	f := newControllerFixture(t)
	staleLockScenario(t, f.management, f.namespace)
	f.eventMatcher()("StaleInitLockDeleted: .*Machine gone", "InitLockAcquired", "DataSecretCreated")
}

func TestEvents_MachinePoolLifecycle(t *testing.T) {
	t.Parallel()
	f := newWorkerFixture(t)
	pool, expect := f.setUpPool(), f.eventMatcher()
	expect("JoinTokenGenerated", "JoinTokenActivated", "DataSecretCreated")

	f.clock.Step(23 * time.Hour)
	expect()
	f.clock.Step(time.Hour)
	expect("JoinTokenRotating", "JoinTokenGenerated", "JoinTokenActivated", "DataSecretUpdated: .* was rotated")

	pool.Spec.Template.Spec.Version, pool.Finalizers = "v1.36.4", []string{"test.example.com/hold"}
	require.NoError(t, f.management.Update(t.Context(), pool))
	expect("DataSecretUpdated: .* configuration changed")

	require.NoError(t, f.management.Delete(t.Context(), pool))
	expect("JoinTokenRevoked: .* is being deleted")
}

func TestEvents_NoneForConflicts(t *testing.T) {
	t.Parallel()
	f := newControllerFixture(t)
	staleLockScenario(t, f.management, f.namespace)
	conflict := apierrors.NewConflict(corev1.Resource("configmaps"), lockName, errors.New("modified"))
	f.useClients(interceptor.NewClient(f.management, interceptor.Funcs{
		Patch: func(context.Context, client.WithWatch, client.Object, client.Patch, ...client.PatchOption) error {
			return conflict
		},
		Delete: func(context.Context, client.WithWatch, client.Object, ...client.DeleteOption) error { return conflict },
	}), f.management)
	f.eventMatcher()()
	assert.Positive(t, f.settle(), "the conflict must be retried")
}
