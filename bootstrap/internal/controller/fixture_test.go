// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/cluster-api/controllers/clustercache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/testenv/cloudconfig"
	"github.com/k0smotron/k0smotron/shared/workload"
)

const fieldOwner = "k0smotron-bootstrap"

// clusters is a fake workload.Clusters for one cluster. The cluster is disconnected if connected is nil.
type clusters struct{ connected client.Client }

var _ workload.Clusters = (*clusters)(nil)

func (c *clusters) Client(context.Context, client.ObjectKey) (client.Client, error) {
	if c.connected == nil {
		return nil, conditions.Waiting(workload.NotConnected, "waiting for the connection to workload cluster tiger", 1)
	}
	return c.connected, nil
}

func (c *clusters) Live(ctx context.Context, key client.ObjectKey) (client.Client, error) {
	return c.Client(ctx, key)
}

// Watch does nothing, because the tests call Reconcile directly.
func (*clusters) Watch(context.Context, client.ObjectKey, clustercache.Watcher) error { return nil }

// newWorkload returns an empty fake workload cluster.
func newWorkload() client.WithWatch {
	return fake.NewClientBuilder().WithReturnManagedFields().Build()
}

// tokens returns the bootstrap token Secrets in the workload cluster.
func tokens(ctx context.Context, t testing.TB, cluster client.Reader) []corev1.Secret {
	t.Helper()
	list := &corev1.SecretList{}
	require.NoError(t, cluster.List(ctx, list, client.InNamespace(jointoken.Namespace)))
	return list.Items
}

// conditionOf formats a condition as "Status Reason: message". It returns "" if the condition is not set.
func conditionOf(object conditions.Getter, conditionType string) string {
	condition := conditions.Get(object, conditionType)
	if condition == nil {
		return ""
	}
	text := string(condition.Status) + " " + condition.Reason
	if condition.Message != "" {
		text += ": " + condition.Message
	}
	return text
}

// filesIn returns the file contents in user data by path.
func filesIn(t testing.TB, userData string) map[string]string {
	t.Helper()
	parsed, err := cloudconfig.Files([]byte(userData))
	require.NoError(t, err)
	files := map[string]string{}
	for path, file := range parsed {
		files[path] = file.Content
	}
	return files
}

// joinIn decodes the join token file.
func joinIn(t testing.TB, files map[string]string) jointoken.Join {
	t.Helper()
	join, err := jointoken.Decode(strings.TrimSpace(files["/etc/k0s/join-token"]))
	require.NoError(t, err)
	return join
}

// hideRandom masks the random values in a Secret: tokens, certificates and their hashes.
func hideRandom(object *unstructured.Unstructured) {
	if object.GetKind() != "Secret" {
		return
	}
	data, _, _ := unstructured.NestedMap(object.Object, "data")
	for key := range data {
		data[key] = "random"
	}
	_ = unstructured.SetNestedMap(object.Object, data, "data")
	if object.GetNamespace() == jointoken.Namespace {
		object.SetName("bootstrap-token-random")
	}
	annotations := object.GetAnnotations()
	for key := range annotations {
		annotations[key] = "random"
	}
	object.SetAnnotations(annotations)
}

// eachItem calls visit for every object of a list.
func eachItem(t testing.TB, list client.ObjectList, visit func(client.Object)) {
	t.Helper()
	require.NoError(t, meta.EachListItem(list, func(item runtime.Object) error {
		object, ok := item.(client.Object)
		require.True(t, ok)
		visit(object)
		return nil
	}))
}
