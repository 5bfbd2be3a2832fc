// SPDX-License-Identifier: Apache-2.0

package framework

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// MoveAndRestore uses clusterctl to back up all clusters in [Namespace], move them to an API server without controllers,
// and restore them from the backup. The managers then see new objects without status. The beforeRestore functions run
// between the move and the restore.
func (l *Lab) MoveAndRestore(t *testing.T, beforeRestore ...func()) {
	t.Helper()
	target, saved := l.startMoveTarget(t), t.TempDir()
	move := func(arguments ...string) {
		_, err := l.Clusterctl(t.Context(), append([]string{"move"}, arguments...)...)
		require.NoError(t, err)
	}
	move("--to-directory="+saved, "--namespace="+Namespace)
	move("--to-kubeconfig="+target, "--namespace="+Namespace)
	for _, do := range beforeRestore {
		do()
	}
	move("--from-directory=" + saved)
}

// startMoveTarget starts an API server with the lab's CRDs and provider inventory, and returns the path of its kubeconfig.
// The server stops when the test ends.
func (l *Lab) startMoveTarget(t *testing.T) string {
	t.Helper()
	environment := &envtest.Environment{ControlPlaneStartTimeout: time.Minute, ControlPlaneStopTimeout: time.Minute}
	environment.ControlPlane.GetAPIServer().Path = l.Paths.Kubernetes("kube-apiserver")
	environment.ControlPlane.Etcd = &envtest.Etcd{Path: l.Paths.Bin("etcd", layout.EtcdVersion, "etcd")}
	config, err := environment.Start()
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, environment.Stop()) })
	target, err := client.New(config, client.Options{})
	require.NoError(t, err)
	for _, kind := range []schema.GroupVersionKind{
		{Group: "apiextensions.k8s.io", Version: "v1", Kind: "CustomResourceDefinition"},
		{Version: "v1", Kind: "Namespace"},
		{Group: "clusterctl.cluster.x-k8s.io", Version: "v1alpha3", Kind: "Provider"},
	} {
		l.copyAll(t, kind, target)
	}
	kubeconfig := filepath.Join(t.TempDir(), "kubeconfig")
	require.NoError(t, os.WriteFile(kubeconfig, environment.KubeConfig, 0o600))
	return kubeconfig
}

// copyAll copies all objects of a kind to target. It drops CRD conversion settings because the target runs no webhooks.
func (l *Lab) copyAll(t *testing.T, kind schema.GroupVersionKind, target client.Client) {
	t.Helper()
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(kind)
	require.NoError(t, l.Client.List(t.Context(), list))
	require.NotEmpty(t, list.Items)
	for i := range list.Items {
		object := &list.Items[i]
		object.SetResourceVersion("")
		object.SetUID("")
		object.SetManagedFields(nil)
		unstructured.RemoveNestedField(object.Object, "spec", "conversion")
		Eventually(t, time.Minute, func() error { return client.IgnoreAlreadyExists(target.Create(t.Context(), object)) })
	}
}
