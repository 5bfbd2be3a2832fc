// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// actedOn are the kinds that our managers make and delete.
func actedOn(t *testing.T) []schema.GroupVersionKind {
	t.Helper()
	return []schema.GroupVersionKind{
		Kind(t, "Machine"),
		Kind(t, "K0sControllerConfig"),
		Kind(t, "K0sWorkerConfig"),
		corev1.SchemeGroupVersion.WithKind("ConfigMap"),
		corev1.SchemeGroupVersion.WithKind("PersistentVolumeClaim"),
		corev1.SchemeGroupVersion.WithKind("Secret"),
		corev1.SchemeGroupVersion.WithKind("Service"),
		appsv1.SchemeGroupVersion.WithKind("Deployment"),
		appsv1.SchemeGroupVersion.WithKind("StatefulSet"),
	}
}

// KillAtEveryAction kills managers whenever an object of the cluster has been made or deleted, until there is no error.
func (c Cluster) KillAtEveryAction(t *testing.T, within time.Duration, done func() error, managers ...string) {
	t.Helper()
	seen, kills := c.actions(t), 0
	every(t, pauses{polling, 2 * time.Second}, within, func() error {
		now := c.actions(t)
		if !slices.Equal(seen, now) {
			t.Logf("since the last look: %v", difference(seen, now))
			for _, manager := range managers {
				c.lab.KillManager(t, manager)
			}
			seen, kills = now, kills+1
		}
		return done()
	})
	t.Logf("%v were killed %d times", managers, kills)
	require.Greater(t, kills, 2)
}

// actions are the objects of the cluster that managers make and delete: which there are, and which of them are going.
func (c Cluster) actions(t *testing.T) []string {
	t.Helper()
	var found []string
	for _, kind := range actedOn(t) {
		for _, object := range c.Metadata(t, kind) {
			found = append(found, fmt.Sprint(kind.Kind, " ", object.Name, " ", object.DeletionTimestamp))
		}
	}
	slices.Sort(found)
	return found
}

func difference(before, after []string) []string {
	return slices.DeleteFunc(slices.Clone(after), func(key string) bool { return slices.Contains(before, key) })
}
