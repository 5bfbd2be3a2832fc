// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"fmt"
	"maps"
	"testing"

	"github.com/stretchr/testify/assert"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func object(kind, name string, rest map[string]any) unstructured.Unstructured {
	content := map[string]any{
		"kind": kind, "metadata": map[string]any{"name": name, "uid": "u-" + name, "resourceVersion": "1"},
	}
	maps.Copy(content, rest)
	return unstructured.Unstructured{Object: content}
}

func TestObjects_ForCluster(t *testing.T) {
	t.Parallel()
	objects := Objects{
		"secrets./a-ca": object("Secret", "a-ca", nil), "clusters.x/a": object("Cluster", "a", nil),
		"secrets./ab-ca": object("Secret", "ab-ca", nil),
	}
	volume := object("PersistentVolumeClaim", "data-a-etcd-0", nil)
	volume.SetLabels(map[string]string{"cluster.x-k8s.io/cluster-name": "a"})
	objects["volumes./data-a-etcd-0"] = volume
	assert.Equal(t, []string{"clusters.x", "secrets.", "volumes."}, objects.ForCluster("a").Kinds())
	assert.Equal(t, map[string]string{
		"secrets./a-ca": "u-a-ca 1", "clusters.x/a": "u-a 1", "volumes./data-a-etcd-0": "u-data-a-etcd-0 1",
	}, objects.ForCluster("a").Versions())
}

func TestCluster_Contains(t *testing.T) {
	t.Parallel()
	cluster := Cluster{Name: "a"}
	own, otherNamespace, foreign := object(
		"Secret",
		"a-ca",
		nil,
	), object(
		"Secret",
		"a-ca",
		nil,
	), object(
		"Secret",
		"ab-ca",
		nil,
	)
	own.SetNamespace(Namespace)
	otherNamespace.SetNamespace("capi-system")
	foreign.SetNamespace(Namespace)
	assert.True(t, cluster.Contains(own))
	assert.False(t, cluster.Contains(otherNamespace), "objects in other namespaces must be excluded")
	assert.False(t, cluster.Contains(foreign))
	foreign.SetLabels(map[string]string{"cluster.x-k8s.io/cluster-name": "a"})
	assert.True(t, cluster.Contains(foreign))
}

func TestChangedKeys(t *testing.T) {
	t.Parallel()
	before := map[string]string{"same": "1", "changed": "1", "gone": "1"}
	after := map[string]string{"same": "1", "changed": "2", "new": "1"}
	assert.Equal(t, []string{"changed", "gone (gone)", "new"}, ChangedKeys(before, after))
	assert.Empty(t, ChangedKeys(before, before))
}

func TestObjects_WithoutStatus(t *testing.T) {
	t.Parallel()
	pod := func(container, image, phase string) map[string]any {
		return Objects{"pods./p": object("Pod", "p", map[string]any{
			"spec": map[string]any{"image": image},
			"status": map[string]any{
				"phase":             phase,
				"containerStatuses": []any{map[string]any{"name": "k0s", "containerID": container}},
			},
		})}.WithoutStatus()
	}
	assert.Equal(t, pod("c1", "i", "Running"), pod("c1", "i", "Unknown"), "status changes must be ignored")
	assert.NotEqual(t, pod("c1", "i", "Running"), pod("c2", "i", "Running"), "a container was restarted")
	assert.NotEqual(t, pod("c1", "i", "Running"), pod("c1", "j", "Running"), "the spec changed")

	secret := func(data string) map[string]any {
		return Objects{
			"secrets./s": object("Secret", "s", map[string]any{"data": map[string]any{"key": data}}),
		}.WithoutStatus()
	}
	assert.NotEqual(t, secret("QQ=="), secret("Qg=="))
	assert.NotContains(t, fmt.Sprint(secret("QQ==")), "QQ==")
}
