// SPDX-License-Identifier: Apache-2.0

package clusterconfig_test

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

var env *testenv.Environment

// The test API server acts as the workload cluster.
func TestMain(m *testing.M) {
	os.Exit(testenv.Main(m, testenv.Options{}, func(e *testenv.Environment) { env = e }))
}

func access() clusterconfig.Access {
	return clusterconfig.Access{Client: env.Client, FieldOwner: "k0smotron-test"}
}

func TestAccess_AppliesConfigAndReadsStatus(t *testing.T) {
	t.Parallel()
	testenv.RequireAPIServer(t)
	ctx := t.Context()
	served, err := access().Apply(ctx, testenv.ClusterConfig(map[string]any{"a": "1"}))
	require.NoError(t, err)
	assert.False(t, served, "the CRD is not installed yet")

	require.NoError(t, env.Client.Create(ctx, testenv.ClusterConfigCRD()))
	require.Eventually(t, func() bool {
		served, err = access().Apply(ctx, testenv.ClusterConfig(map[string]any{"a": "1", "b": "2"}))
		return err == nil && served
	}, 20*time.Second, 100*time.Millisecond, "%v", err)

	// Fields that k0s set are kept. Omitted fields are removed.
	live := testenv.ClusterConfig(nil)
	env.Get(t, live)
	own := live.DeepCopy()
	require.NoError(t, unstructured.SetNestedField(own.Object, "k0s", "spec", "own"))
	require.NoError(t, env.Client.Update(ctx, own, client.FieldOwner("k0s")))
	observed, changes := access(), 0
	observed.Observer = func(context.Context, apply.Change) { changes++ }
	for range 2 {
		_, err = observed.Apply(ctx, testenv.ClusterConfig(map[string]any{"a": "3"}))
		require.NoError(t, err)
	}
	assert.Equal(t, 1, changes)
	env.Get(t, live)
	assert.Equal(t, map[string]any{"a": "3", "own": "k0s"}, live.Object["spec"])

	status := func() clusterconfig.Status {
		result, err := access().Status(ctx, live.GroupVersionKind().GroupVersion())
		require.NoError(t, err)
		return result
	}
	assert.Equal(t, clusterconfig.OutcomeUnknown, status().Outcome)
	event(t, "old", "FailedReconciling", time.Now().Add(-time.Hour))
	event(t, "noise", "SomethingElse", time.Now())
	assert.Equal(t, clusterconfig.OutcomeUnknown, status().Outcome, "Events from before the last write should be ignored")
	event(t, "rejected", "FailedReconciling", time.Now().Add(time.Second))
	rejected := status()
	assert.Equal(t, clusterconfig.OutcomeRejected, rejected.Outcome)
	assert.Equal(t, "message of rejected", rejected.Message)
	assert.WithinDuration(t, time.Now(), rejected.Applied, time.Minute)
	event(t, "accepted", "SuccessfulReconcile", time.Now().Add(2*time.Second))
	assert.Equal(t, clusterconfig.OutcomeReconciled, status().Outcome, "the latest Event should determine the outcome")

	require.NoError(t, env.Client.Delete(ctx, live))
	testSharedFields(t)
}

// testSharedFields checks that an omitted field is removed even if k0s co-owns it. Fields that only k0s set, or that a
// user set manually, must be kept.
func testSharedFields(t *testing.T) {
	t.Helper()
	konnectivity := map[string]any{"agentPort": int64(8132), "externalAddress": "api.example.org:8132"}
	gates := []any{map[string]any{"name": "A", "enabled": true}}
	byK0s := testenv.ClusterConfig(map[string]any{
		"konnectivity": konnectivity,
		"featureGates": gates,
		"network":      map[string]any{"provider": "custom", "mtu": int64(1400)},
	})
	require.NoError(t, env.Client.Create(t.Context(), byK0s, client.FieldOwner("k0s")))
	edited := testenv.ClusterConfig(nil)
	env.Get(t, edited)
	require.NoError(t, unstructured.SetNestedField(edited.Object, "loud", "spec", "telemetry"))
	require.NoError(t, env.Client.Update(t.Context(), edited, client.FieldOwner("kubectl-edit")))

	applySpec := func(spec map[string]any) map[string]any {
		served, err := access().Apply(t.Context(), testenv.ClusterConfig(spec))
		require.NoError(t, err)
		require.True(t, served)
		live := testenv.ClusterConfig(nil)
		env.Get(t, live)
		return live.Object["spec"].(map[string]any)
	}
	network := map[string]any{"provider": "custom", "mtu": int64(1400)}
	desired := map[string]any{
		"konnectivity": konnectivity,
		"featureGates": gates,
		"network":      map[string]any{"provider": "custom"},
		"telemetry":    "loud",
	}
	whole := map[string]any{"konnectivity": konnectivity, "featureGates": gates, "network": network, "telemetry": "loud"}
	assert.Equal(t, whole, applySpec(desired))
	assert.Equal(t, whole, applySpec(desired), "Apply should be idempotent")

	delete(desired, "featureGates")
	desired["konnectivity"] = map[string]any{"agentPort": int64(8132)}
	delete(desired, "telemetry")
	assert.Equal(t, map[string]any{
		"konnectivity": map[string]any{"agentPort": int64(8132)}, "network": network, "telemetry": "loud",
	}, applySpec(desired))

	assert.Equal(t, map[string]any{"network": map[string]any{"mtu": int64(1400)}, "telemetry": "loud"},
		applySpec(map[string]any{}))
}

// event creates an Event on the ClusterConfig, as k0s does.
func event(t *testing.T, name, reason string, at time.Time) {
	t.Helper()
	env.Create(t, &corev1.Event{
		ObjectMeta:     metav1.ObjectMeta{Namespace: "kube-system", Name: name},
		InvolvedObject: corev1.ObjectReference{Kind: "ClusterConfig", Namespace: "kube-system", Name: "k0s"},
		Reason:         reason,
		Message:        "message of " + name + "\n",
		FirstTimestamp: metav1.NewTime(at),
		LastTimestamp:  metav1.NewTime(at),
	})
}
