// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"maps"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/contact"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/testenv/k0scluster"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// TestKonnectivity: without an agent that works, the way that is missing is named, once a Node is there for a while.
func TestKonnectivity(t *testing.T) {
	t.Parallel()
	w := newWorld(t).settled()
	const condition = controlplanev1.KonnectivityReachableCondition
	look := func(after time.Duration) {
		w.clock.Step(after)
		w.step()
	}
	look(time.Minute)
	assert.Contains(t, w.is(condition, metav1.ConditionUnknown).Message, "no Node")

	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n", CreationTimestamp: metav1.NewTime(w.clock.Now())}}
	require.NoError(t, w.workload.Create(t.Context(), node))
	look(time.Minute)
	w.is(condition, metav1.ConditionUnknown)
	for range 10 {
		look(time.Minute)
	}
	assert.Contains(t, w.is(condition, metav1.ConditionFalse).Message, "10.0.0.1:8132")

	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Namespace: metav1.NamespaceSystem, Name: "agent", Labels: map[string]string{"k8s-app": "konnectivity-agent"},
	}}
	require.NoError(t, w.workload.Create(t.Context(), pod))
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	require.NoError(t, w.workload.Status().Update(t.Context(), pod))
	look(time.Minute)
	w.is(condition, metav1.ConditionTrue)
	require.NoError(t, w.workload.Delete(t.Context(), pod))
	look(time.Minute)
	w.is(condition, metav1.ConditionFalse)

	w.change(func(c *controlplanev1.K0sControlPlane) {
		c.Spec.K0sConfigSpec.Args = []bootstrapv1.ControllerArg{"--disable-components=konnectivity-server"}
	})
	look(time.Minute)
	assert.Equal(t, controlplanev1.NotUsedReason, w.is(condition, metav1.ConditionTrue).Reason)
}

// TestAnotherCluster: a controller that has started an empty cluster is no witness. Nothing is let go for what it says.
func TestAnotherCluster(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	system := func(uid types.UID) *corev1.Namespace {
		return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: metav1.NamespaceSystem, UID: uid}}
	}
	require.NoError(t, w.workload.Delete(t.Context(), system("")))
	require.NoError(t, w.workload.Create(t.Context(), system("ours")))
	w.settled()
	assert.Equal(t, "ours", state.Recorded(w.controlPlane, w.cluster, contract.ClusterUIDAnnotation))

	require.NoError(t, w.workload.Delete(t.Context(), system("")))
	require.NoError(t, w.workload.Create(t.Context(), system("another")))
	before := w.names()
	require.NoError(t, env.Client.Delete(t.Context(), get(w, before[0], &clusterv1.Machine{})))
	for range 5 {
		w.step()
	}
	assert.Equal(t, before, w.names())
	assert.Contains(t, w.is(controlplanev1.EndpointReadyCondition, metav1.ConditionFalse).Message, "UID another")
	w.is(controlplanev1.AvailableCondition, metav1.ConditionFalse)
}

// answering is a workload cluster whose controllers have no Machines.
type answering struct{ playedWorkloads }

func (a answering) Reach(ctx context.Context, _ contact.Access, look contact.Look) error {
	return look(ctx, contact.Connection{Objects: a.workload, Live: a.workload})
}

// TestMadeAgain: a control plane whose cluster answers before it has a Machine was made again. Another first controller
// would start an empty cluster beside it, also where a name for one is recorded.
func TestMadeAgain(t *testing.T) {
	t.Parallel()
	w := newWorld(t, func(c *controlplanev1.K0sControlPlane) {
		c.Annotations = map[string]string{contract.NextMachineAnnotation: "tiger-next"}
	})
	w.reconciler.Workloads = answering{playedWorkloads{w}}
	for range 5 {
		w.step()
		require.Empty(t, w.names())
	}
	assert.Contains(t, w.is(controlplanev1.ScalingUpCondition, metav1.ConditionTrue).Message, "Do not delete")
}

// TestCopiedManifest: what was recorded about the cluster that a manifest was copied from says nothing about another of the
// same name elsewhere, however often it is applied.
func TestCopiedManifest(t *testing.T) {
	t.Parallel()
	quiet := k0s(`{"spec":{"telemetry":{"enabled":false}}}`)
	copied := newWorld(t, quiet).settled()
	copied.says("SuccessfulReconcile", "")
	copied.step()
	copied.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue)

	w := newWorld(t, quiet, func(c *controlplanev1.K0sControlPlane) {
		c.Annotations = maps.Clone(copied.controlPlane.Annotations)
	}).settled()
	w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionUnknown)
	_, found, err := unstructured.NestedBool(w.clusterConfig().Object, "spec", "telemetry", "enabled")
	require.NoError(t, err)
	assert.True(t, found, "the configuration is applied")

	w.change(func(c *controlplanev1.K0sControlPlane) { maps.Copy(c.Annotations, copied.controlPlane.Annotations) })
	w.step()
	w.is(controlplanev1.CertificatesAvailableCondition, metav1.ConditionTrue)
	assert.NotEmpty(t, state.Recorded(w.controlPlane, w.cluster, contract.KeysAnnotation))
}

// TestClusterWideConfiguration is applied to the running cluster, replaces nothing, and k0s has the last word.
func TestClusterWideConfiguration(t *testing.T) {
	t.Parallel()
	w := newWorld(t).settled()
	before := w.names()
	w.says("SuccessfulReconcile", "")
	w.step()
	w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue)
	w.verdictOutlivesEvents()

	w.change(func(c *controlplanev1.K0sControlPlane) {
		c.Spec.K0sConfigSpec.K0s.Raw = []byte(`{"spec":{"telemetry":{"enabled":false}}}`)
	})
	w.step()
	w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionUnknown)
	config := w.clusterConfig()
	enabled, found, err := unstructured.NestedBool(config.Object, "spec", "telemetry", "enabled")
	require.NoError(t, err)
	assert.True(t, found && !enabled, "%v", config.Object)

	w.says("FailedReconciling", "it cannot be")
	w.step()
	w.step()
	assert.Contains(t, w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse).Message, "it cannot be")
	assert.Equal(t, before, w.names())

	// A verdict holds in silence, but not for what it was not about.
	w.double.Disconnect()
	w.step()
	w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse)
	w.change(func(c *controlplanev1.K0sControlPlane) {
		c.Spec.K0sConfigSpec.K0s.Raw = []byte(`{"spec":{"telemetry":{"enabled":true}}}`)
	})
	w.step()
	assert.Contains(t, w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionUnknown).Message, "to answer")
	w.double.Connect()
	w.until("the configuration is applied", func() bool {
		enabled, _, err := unstructured.NestedBool(w.clusterConfig().Object, "spec", "telemetry", "enabled")
		require.NoError(t, err)
		return enabled
	})
}

// verdictOutlivesEvents: k0s's events are gone after an hour, and the status after a move.
func (w *world) verdictOutlivesEvents() {
	w.t.Helper()
	inSystem := client.InNamespace(metav1.NamespaceSystem)
	require.NoError(w.t, w.workload.DeleteAllOf(w.t.Context(), &corev1.Event{}, inSystem))
	w.controlPlane.Status.Conditions = nil
	require.NoError(w.t, env.Client.Status().Update(w.t.Context(), w.controlPlane))
	for range 8 {
		w.step() // Konnectivity is looked at once a minute.
	}
	w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue)
	w.idles()
}

func (w *world) clusterConfig() *unstructured.Unstructured {
	w.t.Helper()
	config := &unstructured.Unstructured{}
	config.SetGroupVersionKind(k0scluster.ClusterConfigKind)
	key := client.ObjectKey{Namespace: metav1.NamespaceSystem, Name: "k0s"}
	require.NoError(w.t, w.workload.Get(w.t.Context(), key, config))
	return config
}

// says is k0s speaking about its configuration, later than all that was done before.
func (w *world) says(reason, message string) {
	w.t.Helper()
	at := metav1.NewTime(w.clock.Now().Add(time.Minute))
	require.NoError(w.t, w.workload.Create(w.t.Context(), &corev1.Event{
		ObjectMeta:     metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: "of-k0s-" + reason},
		InvolvedObject: corev1.ObjectReference{Kind: "ClusterConfig", Namespace: metav1.NamespaceSystem, Name: "k0s"},
		Reason:         reason, Message: message, FirstTimestamp: at, LastTimestamp: at,
	}))
}

// TestExpiry: certificates that run out soon are named with what to do.
func TestExpiry(t *testing.T) {
	t.Parallel()
	w := newWorld(t).settled()
	w.is(controlplanev1.CertificatesCurrentCondition, metav1.ConditionTrue)
	end := w.controlPlane.Status.CertificatesExpiryDate
	assert.WithinDuration(t, w.clock.Now().Add(365*24*time.Hour), end.Time, time.Hour)
	w.clock.Step(280 * 24 * time.Hour)
	w.settled()
	assert.Contains(t, w.is(controlplanev1.CertificatesCurrentCondition, metav1.ConditionFalse).Message, w.names()[0])
}

// closedToNewcomers is a cluster whose endpoint keeps its connections and takes no other.
type closedToNewcomers struct{ playedWorkloads }

func (closedToNewcomers) Ready(context.Context, contact.Access) contact.Answer {
	return contact.Answer{ProbeResult: workload.ProbeResult{Message: "no such host"}}
}

func TestEndpointTakesNoNewConnections(t *testing.T) {
	t.Parallel()
	w := newWorld(t).settled()
	open := playedWorkloads{w}
	w.reconciler.Workloads = closedToNewcomers{open}
	for range 3 {
		w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)
		w.clock.Step(time.Minute)
		w.step()
	}
	assert.Contains(t, w.is(controlplanev1.EndpointReadyCondition, metav1.ConditionFalse).Message, "no such host")
	w.is(controlplanev1.AvailableCondition, metav1.ConditionFalse)

	w.reconciler.Workloads = open
	w.clock.Step(time.Minute)
	w.step()
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)
}

// mute is a cluster that answers nobody.
type mute struct{ closedToNewcomers }

func (mute) Reach(context.Context, contact.Access, contact.Look) error {
	return context.DeadlineExceeded
}

func TestSilenceIsNotGreenForLong(t *testing.T) {
	t.Parallel()
	w := newWorld(t).settled()
	w.reconciler.Workloads = mute{closedToNewcomers{playedWorkloads{w}}}
	for range 3 {
		w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)
		w.clock.Step(10 * time.Second)
		w.step()
	}
	assert.Contains(t, w.is(controlplanev1.AvailableCondition, metav1.ConditionUnknown).Message, "quorum")
	w.reconciler.Workloads = playedWorkloads{w}
	w.step()
	w.is(controlplanev1.EndpointReadyCondition, metav1.ConditionTrue)
}

func TestCertificatesLiveAsTheirMachineWasMade(t *testing.T) {
	t.Parallel()
	w := newWorld(t).settled()
	w.change(func(c *controlplanev1.K0sControlPlane) {
		c.Spec.K0sConfigSpec.K0s.Raw = []byte(`{"spec":{"api":{"ca":{"certificatesExpireAfter":"1h"}}}}`)
	})
	w.clock.Step(time.Hour)
	w.step()
	w.is(controlplanev1.CertificatesCurrentCondition, metav1.ConditionTrue)
}

// TestEndpointStays: controllers that were made for another endpoint would cut off all machines that use the old one.
func TestEndpointStays(t *testing.T) {
	t.Parallel()
	w := newWorld(t).settled()
	name := func(host string) {
		env.Change(t, w.cluster, func() { w.cluster.Spec.ControlPlaneEndpoint.Host = host })
	}
	server := func() string { return string(get(w, "tiger-kubeconfig", &corev1.Secret{}).Data["value"]) }
	name("tiger.example.org")
	w.change(replicas(3))
	for range 5 {
		w.step()
	}
	assert.Len(t, w.names(), 1)
	assert.Contains(t, server(), "https://10.0.0.1:6443")
	assert.Contains(t, w.is(controlplanev1.EndpointReadyCondition, metav1.ConditionFalse).Message, "use 10.0.0.1:6443")
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)

	name("10.0.0.1")
	w.settled().is(controlplanev1.EndpointReadyCondition, metav1.ConditionTrue)

	name("tiger.example.org")
	w.change(func(c *controlplanev1.K0sControlPlane) { delete(c.Annotations, contract.EndpointAnnotation) })
	w.settled()
	assert.Contains(t, server(), "https://tiger.example.org:6443")
	assert.Equal(t, "tiger.example.org:6443", state.Recorded(w.controlPlane, w.cluster, contract.EndpointAnnotation))
}

// leadingTo is an endpoint whose new connections lead to the cluster with that UID, while the old ones stay where they are.
type leadingTo struct {
	playedWorkloads

	cluster types.UID
}

func (l leadingTo) Ready(ctx context.Context, access contact.Access) contact.Answer {
	return contact.Answer{ProbeResult: l.playedWorkloads.Ready(ctx, access).ProbeResult, Cluster: l.cluster}
}

func TestNewConnectionsLeadToAnotherCluster(t *testing.T) {
	t.Parallel()
	w := newWorld(t).settled()
	ours := leadingTo{playedWorkloads{w}, state.KnownCluster(w.controlPlane, w.cluster)}
	w.reconciler.Workloads = leadingTo{playedWorkloads{w}, "another"}
	w.clock.Step(time.Minute)
	for range 4 { // The load balancer takes turns.
		w.step()
		assert.Contains(t, w.is(controlplanev1.EndpointReadyCondition, metav1.ConditionFalse).Message, "UID another")
		w.is(controlplanev1.AvailableCondition, metav1.ConditionFalse)
		w.reconciler.Workloads = ours
	}
	w.until("its end", func() bool {
		return w.condition(controlplanev1.AvailableCondition).Status == metav1.ConditionTrue
	})
}
