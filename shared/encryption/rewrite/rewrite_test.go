// SPDX-License-Identifier: Apache-2.0

package rewrite_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/clock"

	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/encryption/rewrite"
	"github.com/k0smotron/k0smotron/shared/testenv/secretstore"
)

const key, done = "key-1-00000000", `{"v":1,"id":"a","rewritten":true,"done":true}`

// newTask returns a task whose purge requires all Secrets to be encrypted.
func newTask(t *testing.T) (rewrite.Task, *secretstore.Store) {
	t.Helper()
	store := &secretstore.Store{UID: "storage"}
	require.NoError(t, store.Serve(secretstore.Server{key, ""}))
	return rewrite.Task{
		ControlPlane: &corev1.Pod{}, Rotation: encryption.Rotation{ID: "a", WriteKey: key}, Storage: "storage",
		Connect: store.Connect, Purge: func(context.Context) error {
			require.NoError(t, store.CheckGeneration(1))
			return store.Fail("purge")
		},
	}, store
}

func failing(request string, err error) func(string) error {
	return func(sent string) error { return map[string]error{request: err}[sent] }
}

func TestStep_CompletesAfterAFailureOrRestoreAtEveryRequest(t *testing.T) {
	expired := apierrors.NewResourceExpired("the token has expired")
	for at := range 20 {
		for _, fault := range []error{errors.New("timeout"), expired, nil} {
			task, store := newTask(t)
			requests := 0
			store.Fail = func(request string) error {
				if requests++; requests != at {
					return nil
				}
				if fault == nil && request != "get" {
					store.Data = secretstore.Data{Progress: `{"v":1,"id":"earlier","rewritten":true,"done":true}`}
				}
				return fault
			}
			for range 4 {
				store.Submit(task)
			}
			assert.JSONEq(t, done, store.Progress, fmt.Sprint(at, fault))
			require.NoError(t, store.CheckGeneration(1))
		}
	}
}

func TestStep_ContinuesAfterARejectedSecret(t *testing.T) {
	task, store := newTask(t)
	store.Fail = failing("patch 3", apierrors.NewBadRequest("denied by a webhook"))
	for range 3 {
		assert.Equal(t, "rewriting Secret /3: denied by a webhook", store.Submit(task))
	}
	assert.Equal(t, [8]string{key, key, key, "", key, key, key, key}, store.Secrets)
	assert.NotContains(t, store.Progress, "rewritten")
}

func TestStep_WritesNothingToAnotherClusterOrANewerRecord(t *testing.T) {
	for message, change := range map[string]func(*secretstore.Store){
		"another cluster": func(s *secretstore.Store) { s.UID = "other" },
		"newer release":   func(s *secretstore.Store) { s.Progress = `{"v":2}` },
	} {
		task, store := newTask(t)
		change(store)
		before := store.Data
		_, err := task.Step(t.Context())
		require.ErrorContains(t, err, message)
		assert.Equal(t, before, store.Data)
	}
}

func TestQueue_ReportsFailuresAndBacksOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		task, store := newTask(t)
		queue := rewrite.NewQueue(clock.RealClock{}, nil)
		go func() { _ = queue.Start(t.Context()) }()
		submit := func() string {
			defer synctest.Wait()
			return queue.Submit(task)
		}
		store.Fail = failing("purge", errors.New("no leader"))
		assert.Empty(t, submit()+submit())
		store.Fail = failing("", nil)
		assert.Contains(t, submit(), "no leader")
		assert.NotContains(t, store.Progress, "done")
		<-time.After(time.Minute)
		submit()
		assert.Empty(t, submit())
		assert.JSONEq(t, done, store.Progress)
	})
}

func TestQueue_LimitsWorkersPerNamespace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queue := rewrite.NewQueue(clock.RealClock{}, nil)
		go func() { _ = queue.Start(t.Context()) }()
		for i := range 20 {
			slow, store := newTask(t)
			slow.ControlPlane.SetName(strconv.Itoa(i))
			store.Fail = func(string) error { <-t.Context().Done(); return context.Canceled }
			queue.Submit(slow)
		}
		task, store := newTask(t)
		task.ControlPlane.SetNamespace("other")
		queue.Submit(task)
		synctest.Wait()
		require.NoError(t, store.CheckGeneration(1))
	})
}
