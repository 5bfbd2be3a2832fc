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

// managedKinds returns the kinds that the managers create and delete.
func managedKinds(t *testing.T) []schema.GroupVersionKind {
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

// KillAtEveryAction kills the managers whenever an object of the cluster is created or deleted, until done returns nil.
func (c Cluster) KillAtEveryAction(t *testing.T, timeout time.Duration, done func() error, managers ...string) {
	t.Helper()
	previous, kills := c.managedObjects(t), 0
	poll(t, intervalRange{minPollInterval, 2 * time.Second}, timeout, func() error {
		current := c.managedObjects(t)
		if !slices.Equal(previous, current) {
			t.Logf("changed since the last poll: %v", difference(previous, current))
			for _, manager := range managers {
				c.lab.KillManager(t, manager)
			}
			previous, kills = current, kills+1
		}
		return done()
	})
	t.Logf("%v were killed %d times", managers, kills)
	require.Greater(t, kills, 2)
}

// managedObjects returns the kind, name and deletion timestamp of each managed object of the cluster, sorted.
func (c Cluster) managedObjects(t *testing.T) []string {
	t.Helper()
	var found []string
	for _, kind := range managedKinds(t) {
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
