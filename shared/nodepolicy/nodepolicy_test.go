// SPDX-License-Identifier: Apache-2.0

package nodepolicy_test

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/nodepolicy"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

var env *testenv.Environment

func TestMain(m *testing.M) {
	os.Exit(testenv.Main(m, testenv.Options{}, func(e *testenv.Environment) { env = e }))
}

func TestObjects_RestrictNodes(t *testing.T) {
	testenv.RequireAPIServer(t)
	ctx := t.Context()
	require.NoError(t, apply.New(env.Client, "test").Apply(ctx, nil, nodepolicy.Objects()...))
	readOnly := interceptor.NewClient(env.Client, interceptor.Funcs{
		Apply: func(context.Context, client.WithWatch, runtime.ApplyConfiguration, ...client.ApplyOption) error {
			return assert.AnError
		},
	})
	assert.NoError(t, apply.New(readOnly, "test").Apply(ctx, nil, nodepolicy.Objects()...), "no write at rest")

	config := rest.CopyConfig(env.Config)
	config.Impersonate = rest.ImpersonationConfig{
		UserName: "system:node:a",
		Groups:   []string{"system:nodes", "system:masters"},
	}
	asNode, err := client.New(config, client.Options{Scheme: env.Scheme, DryRun: new(true)})
	require.NoError(t, err)

	lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: env.Namespace(t), Name: "k0s-ctrl-a"}}
	lease.Spec.HolderIdentity = new("invocation")
	require.Eventually(t, func() bool { return asNode.Create(ctx, lease.DeepCopy()) != nil }, time.Minute, time.Second/5)
	own := lease.DeepCopy()
	own.Spec.HolderIdentity = new(own.Name)
	assert.NoError(t, asNode.Create(ctx, own), "a Node may have a name that starts with k0s-")
	labeled := own.DeepCopy()
	labeled.Name, labeled.Labels = "a", map[string]string{"k0s.k0sproject.io/lease-type": "controller"}
	assert.ErrorContains(t, asNode.Create(ctx, labeled), "may not label")
	env.Create(t, lease)
	assert.ErrorContains(t, asNode.Update(ctx, lease), "may not write")
	assert.ErrorContains(t, asNode.Delete(ctx, lease), "may not write")
	lease.Spec.HolderIdentity = new(lease.Name)
	assert.ErrorContains(t, asNode.Update(ctx, lease), "may not write")

	const key, command = "k0sproject.io/autopilot-signal-data", `{"planId":"a","command":{"id":1}`
	const status = `,"status":{"status":"Downloading","timestamp":"2030-01-01T00:00:00+01:00"}`
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "a"}}
	assert.NoError(t, asNode.Create(ctx, node.DeepCopy()))
	node.Annotations = map[string]string{key: command + "}"}
	assert.ErrorContains(t, asNode.Create(ctx, node.DeepCopy()), "only the status")
	require.NoError(t, env.Client.Create(ctx, node))
	for signal, allowed := range map[string]bool{
		"": true, command + "}": true, command + status + "}": true,
		`{"planId":"a","command":{"id":2}}`: false, command + status + `,"Command":{"id":2}}`: false,
	} {
		node.Annotations[key] = signal
		for _, err := range []error{asNode.Update(ctx, node.DeepCopy()), asNode.Status().Update(ctx, node.DeepCopy())} {
			assert.Equal(t, allowed, err == nil, "%s: %v", signal, err)
		}
	}
}
