// SPDX-License-Identifier: Apache-2.0

package reconciliation_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/k0smotron/k0smotron/shared/reconciliation"
)

// target implements reconciliation.Target.
type target struct {
	corev1.ConfigMap

	observed int64
}

func (t *target) SetObservedGeneration(generation int64) { t.observed = generation }

type writer struct {
	err        error
	patched    int
	cacheWaits int
}

func (w *writer) PatchStatus(context.Context, client.Object, client.Object) error {
	w.patched++
	return w.err
}

func (w *writer) WaitForCache(context.Context, client.Object) { w.cacheWaits++ }

func TestRun(t *testing.T) {
	t.Parallel()
	conflict := apierrors.NewConflict(schema.GroupResource{}, "", nil)
	broken := errors.New("broken")
	cases := map[string]struct {
		requeueAfter time.Duration
		err, status  error
		deleted      bool
		want         ctrl.Result
		wantErr      error
		observed     int64
	}{
		"Success":          {observed: 7},
		"Requeue":          {requeueAfter: time.Minute, want: ctrl.Result{RequeueAfter: time.Minute}, observed: 7},
		"Failure":          {requeueAfter: time.Minute, err: broken, wantErr: broken},
		"StatusFails":      {status: broken, wantErr: broken, observed: 7},
		"Conflict":         {err: conflict, want: ctrl.Result{RequeueAfter: time.Second}},
		"StatusConflict":   {status: conflict, want: ctrl.Result{RequeueAfter: time.Second}, observed: 7},
		"ConflictAndError": {err: errors.Join(conflict, broken), wantErr: broken},
		"Deleted":          {status: apierrors.NewNotFound(schema.GroupResource{}, ""), deleted: true, observed: 7},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			object, status := &target{}, &writer{err: tc.status}
			object.Generation = 7
			if tc.deleted {
				object.DeletionTimestamp = new(metav1.Now())
			}
			result, err := reconciliation.Run(t.Context(), status, object, func(context.Context) (time.Duration, error) {
				return tc.requeueAfter, tc.err
			})
			require.ErrorIs(t, err, tc.wantErr)
			assert.Equal(t, tc.want, result)
			assert.Equal(t, tc.observed, object.observed)
			assert.Equal(t, 1, status.patched, "the status should always be patched")
			assert.Zero(t, status.cacheWaits, "Run should not wait for the cache without a write")
		})
	}
	object, status := &target{}, &writer{}
	_, err := reconciliation.Run(t.Context(), status, object, func(context.Context) (time.Duration, error) {
		object.ResourceVersion = "2"
		return 0, nil
	})
	require.NoError(t, err)
	assert.Equal(t, 1, status.cacheWaits)
}

func TestRequeueOnConflict(t *testing.T) {
	t.Parallel()
	conflict, other := apierrors.NewConflict(schema.GroupResource{}, "", nil), errors.New("other")
	for name, tc := range map[string]struct {
		err, wantErr error
		want         time.Duration
	}{
		"Success":          {want: time.Minute},
		"Error":            {err: other, wantErr: other},
		"Conflicts":        {err: errors.Join(conflict, fmt.Errorf("writing: %w", conflict)), want: time.Second},
		"ConflictAndError": {err: fmt.Errorf("writing: %w", errors.Join(conflict, other)), wantErr: other},
	} {
		next := reconcile.Func(func(context.Context, ctrl.Request) (ctrl.Result, error) {
			return ctrl.Result{RequeueAfter: time.Minute}, tc.err
		})
		result, err := reconciliation.RequeueOnConflict(next).Reconcile(t.Context(), ctrl.Request{})
		require.ErrorIs(t, err, tc.wantErr, name)
		assert.Equal(t, tc.want, result.RequeueAfter, name)
	}
}
