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
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/workloadclient"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/testenv/k0scluster"
	"github.com/k0smotron/k0smotron/shared/workload"
)

func TestReconcile_ReportsKonnectivityAgents(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	const condition = controlplanev1.KonnectivityReachableCondition
	stepAfter := func(after time.Duration) {
		f.clock.Step(after)
		f.step()
		f.step()
	}
	stepAfter(time.Minute)
	assert.Contains(t, f.requireCondition(condition, metav1.ConditionUnknown).Message, "Ready worker")

	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "n"}}
	node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
	require.NoError(t, f.workload.Create(t.Context(), node))
	stepAfter(time.Minute)
	f.requireCondition(condition, metav1.ConditionUnknown)
	for range 2 {
		stepAfter(time.Minute)
	}
	assert.Contains(t, f.requireCondition(condition, metav1.ConditionFalse).Message, "10.0.0.1:8132")
	f.requireCondition(controlplanev1.AvailableCondition, metav1.ConditionTrue)

	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Namespace: metav1.NamespaceSystem, Name: "agent", Labels: map[string]string{"k8s-app": "konnectivity-agent"},
	}}
	pod.Spec.NodeName = node.Name
	require.NoError(t, f.workload.Create(t.Context(), pod))
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	require.NoError(t, f.workload.Status().Update(t.Context(), pod))
	stepAfter(time.Minute)
	f.requireCondition(condition, metav1.ConditionTrue)
	require.NoError(t, f.workload.Delete(t.Context(), pod))
	stepAfter(time.Minute)
	f.requireCondition(condition, metav1.ConditionTrue)
	stepAfter(2 * time.Minute)
	f.requireCondition(condition, metav1.ConditionFalse)

	f.change(func(c *controlplanev1.K0sControlPlane) {
		c.Spec.K0sConfigSpec.Args = []bootstrapv1.ControllerArg{"--disable-components=konnectivity-server"}
	})
	stepAfter(time.Minute)
	assert.Equal(t, controlplanev1.NotUsedReason, f.requireCondition(condition, metav1.ConditionTrue).Reason)
}

func TestReconcile_IgnoresDifferentCluster(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	system := func(uid types.UID) *corev1.Namespace {
		return &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: metav1.NamespaceSystem, UID: uid}}
	}
	require.NoError(t, f.workload.Delete(t.Context(), system("")))
	require.NoError(t, f.workload.Create(t.Context(), system("original")))
	f.settled()
	assert.Equal(t, "original", state.Identity(f.controlPlane, f.cluster).Storage)

	require.NoError(t, f.workload.Delete(t.Context(), system("")))
	require.NoError(t, f.workload.Create(t.Context(), system("another")))
	before := f.names()
	require.NoError(t, env.Client.Delete(t.Context(), get(f, before[0], &clusterv1.Machine{})))
	for range 5 {
		f.step()
	}
	assert.Equal(t, before, f.names())
	assert.Contains(
		t,
		f.requireCondition(controlplanev1.EndpointReadyCondition, metav1.ConditionFalse).Message,
		"UID another",
	)
	f.requireCondition(controlplanev1.AvailableCondition, metav1.ConditionFalse)
}

// alwaysReachable is a workload cluster that responds although it has no Machines.
type alwaysReachable struct{ fakeWorkloads }

func (a alwaysReachable) Reach(ctx context.Context, _ workloadclient.Access, read workloadclient.ReadFunc) error {
	return read(ctx, workloadclient.Connection{Objects: a.workload, Live: a.workload})
}

// TestReconcile_DoesNotReinitializeRunningCluster covers a control plane that was recreated from its manifests.
func TestReconcile_DoesNotReinitializeRunningCluster(t *testing.T) {
	t.Parallel()
	f := newFixture(t, func(c *controlplanev1.K0sControlPlane) {
		records.SetNextMachine(c, "tiger-next")
	})
	f.reconciler.Workloads = alwaysReachable{fakeWorkloads{f}}
	for range 5 {
		f.step()
		require.Empty(t, f.names())
	}
	assert.Contains(
		t,
		f.requireCondition(controlplanev1.ScalingUpCondition, metav1.ConditionTrue).Message,
		"Do not delete",
	)
}

func TestReconcile_IgnoresCopiedAnnotations(t *testing.T) {
	t.Parallel()
	quiet := k0s(`{"spec":{"telemetry":{"enabled":false}}}`)
	copied := newFixture(t, quiet).settled()
	copied.emitK0sEvent("SuccessfulReconcile", "")
	copied.step()
	copied.requireCondition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue)

	f := newFixture(t, quiet, func(c *controlplanev1.K0sControlPlane) {
		c.Annotations = maps.Clone(copied.controlPlane.Annotations)
		reused := identity.Annotated(c)
		reused.Cluster = identity.For(&metav1.ObjectMeta{Namespace: copied.namespace, Name: "another-name"}).Cluster
		identity.Format().Set(c, reused)
	}).settled()
	f.requireCondition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionUnknown)
	_, found, err := unstructured.NestedBool(f.clusterConfig().Object, "spec", "telemetry", "enabled")
	require.NoError(t, err)
	assert.True(t, found, "the configuration is applied")

	f.change(func(c *controlplanev1.K0sControlPlane) { maps.Copy(c.Annotations, copied.controlPlane.Annotations) })
	f.step()
	f.requireCondition(controlplanev1.CertificatesAvailableCondition, metav1.ConditionTrue)
	assert.NotEmpty(t, state.Identity(f.controlPlane, f.cluster).Keys)
}

func TestReconcile_AppliesClusterConfigWithoutRollout(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	before := f.names()
	f.emitK0sEvent("SuccessfulReconcile", "")
	f.step()
	f.requireCondition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue)
	f.assertConfigStatusPersists()

	f.change(func(c *controlplanev1.K0sControlPlane) {
		c.Spec.K0sConfigSpec.K0s.Raw = []byte(`{"spec":{"telemetry":{"enabled":false}}}`)
	})
	f.step()
	f.requireCondition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionUnknown)
	config := f.clusterConfig()
	enabled, found, err := unstructured.NestedBool(config.Object, "spec", "telemetry", "enabled")
	require.NoError(t, err)
	assert.True(t, found && !enabled, "%v", config.Object)

	f.emitK0sEvent("FailedReconciling", "invalid setting")
	f.step()
	f.step()
	assert.Contains(
		t,
		f.requireCondition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse).Message,
		"invalid setting",
	)
	assert.Equal(t, before, f.names())

	// The last status is kept during an outage, but only for the same configuration.
	f.double.Disconnect()
	f.step()
	f.requireCondition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse)
	f.change(func(c *controlplanev1.K0sControlPlane) {
		c.Spec.K0sConfigSpec.K0s.Raw = []byte(`{"spec":{"telemetry":{"enabled":true}}}`)
	})
	f.step()
	assert.Contains(
		t,
		f.requireCondition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionUnknown).Message,
		"to become reachable",
	)
	f.double.Connect()
	f.until("the configuration is applied", func() bool {
		enabled, _, err := unstructured.NestedBool(f.clusterConfig().Object, "spec", "telemetry", "enabled")
		require.NoError(t, err)
		return enabled
	})
}

// assertConfigStatusPersists verifies that the condition survives the expiry of k0s's Events and the loss of the
// status.
func (f *fixture) assertConfigStatusPersists() {
	f.t.Helper()
	inSystem := client.InNamespace(metav1.NamespaceSystem)
	require.NoError(f.t, f.workload.DeleteAllOf(f.t.Context(), &corev1.Event{}, inSystem))
	f.controlPlane.Status.Conditions = nil
	require.NoError(f.t, env.Client.Status().Update(f.t.Context(), f.controlPlane))
	for range 8 {
		f.step() // Konnectivity is checked once a minute.
	}
	f.requireCondition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue)
	f.assertIdle()
}

func (f *fixture) clusterConfig() *unstructured.Unstructured {
	f.t.Helper()
	config := &unstructured.Unstructured{}
	config.SetGroupVersionKind(k0scluster.ClusterConfigKind)
	key := client.ObjectKey{Namespace: metav1.NamespaceSystem, Name: "k0s"}
	require.NoError(f.t, f.workload.Get(f.t.Context(), key, config))
	return config
}

// emitK0sEvent creates a ClusterConfig Event that is newer than all previous writes.
func (f *fixture) emitK0sEvent(reason, message string) {
	f.t.Helper()
	at := metav1.NewTime(f.clock.Now().Add(time.Minute))
	require.NoError(f.t, f.workload.Create(f.t.Context(), &corev1.Event{
		ObjectMeta:     metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: "of-k0s-" + reason},
		InvolvedObject: corev1.ObjectReference{Kind: "ClusterConfig", Namespace: metav1.NamespaceSystem, Name: "k0s"},
		Reason:         reason, Message: message, FirstTimestamp: at, LastTimestamp: at,
	}))
}

func TestReconcile_ReportsExpiringCertificates(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	f.requireCondition(controlplanev1.CertificatesCurrentCondition, metav1.ConditionTrue)
	end := f.controlPlane.Status.CertificatesExpiryDate
	assert.WithinDuration(t, f.clock.Now().Add(365*24*time.Hour), end.Time, time.Hour)
	f.clock.Step(280 * 24 * time.Hour)
	f.settled()
	assert.Contains(
		t,
		f.requireCondition(controlplanev1.CertificatesCurrentCondition, metav1.ConditionFalse).Message,
		f.names()[0],
	)
}

// failingProbe is an endpoint that keeps existing connections but accepts no new ones.
type failingProbe struct{ fakeWorkloads }

func (failingProbe) Ready(context.Context, workloadclient.Access) workloadclient.Readiness {
	return workloadclient.Readiness{ProbeResult: workload.ProbeResult{Message: "no such host"}}
}

func TestReconcile_ReportsFailingEndpointProbe(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	open := fakeWorkloads{f}
	f.reconciler.Workloads = failingProbe{open}
	for range 3 {
		f.requireCondition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
		f.clock.Step(time.Minute)
		f.step()
	}
	assert.Contains(
		t,
		f.requireCondition(controlplanev1.EndpointReadyCondition, metav1.ConditionFalse).Message,
		"no such host",
	)
	f.requireCondition(controlplanev1.AvailableCondition, metav1.ConditionFalse)

	f.reconciler.Workloads = open
	f.clock.Step(time.Minute)
	f.step()
	f.requireCondition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
}

// unreachableCluster fails both existing and new connections.
type unreachableCluster struct{ failingProbe }

func (unreachableCluster) Reach(context.Context, workloadclient.Access, workloadclient.ReadFunc) error {
	return context.DeadlineExceeded
}

func TestReconcile_AvailableUnknownWhenUnreachable(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	f.reconciler.Workloads = unreachableCluster{failingProbe{fakeWorkloads{f}}}
	for range 3 {
		f.requireCondition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
		f.clock.Step(10 * time.Second)
		f.step()
	}
	assert.Contains(t, f.requireCondition(controlplanev1.AvailableCondition, metav1.ConditionUnknown).Message, "quorum")
	f.reconciler.Workloads = fakeWorkloads{f}
	f.step()
	f.requireCondition(controlplanev1.EndpointReadyCondition, metav1.ConditionTrue)
}

func TestReconcile_UsesCertificateValidityOfMachine(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	f.change(func(c *controlplanev1.K0sControlPlane) {
		c.Spec.K0sConfigSpec.K0s.Raw = []byte(`{"spec":{"api":{"ca":{"certificatesExpireAfter":"1h"}}}}`)
	})
	f.clock.Step(time.Hour)
	f.step()
	f.requireCondition(controlplanev1.CertificatesCurrentCondition, metav1.ConditionTrue)
}

func TestReconcile_KeepsRecordedEndpoint(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	name := func(host string) {
		env.Change(t, f.cluster, func() { f.cluster.Spec.ControlPlaneEndpoint.Host = host })
	}
	server := func() string { return string(get(f, "tiger-kubeconfig", &corev1.Secret{}).Data["value"]) }
	name("tiger.example.org")
	f.change(replicas(3))
	for range 5 {
		f.step()
	}
	assert.Len(t, f.names(), 1)
	assert.Contains(t, server(), "https://10.0.0.1:6443")
	assert.Contains(
		t,
		f.requireCondition(controlplanev1.EndpointReadyCondition, metav1.ConditionFalse).Message,
		"use 10.0.0.1:6443",
	)
	f.requireCondition(controlplanev1.AvailableCondition, metav1.ConditionTrue)

	name("10.0.0.1")
	f.settled().requireCondition(controlplanev1.EndpointReadyCondition, metav1.ConditionTrue)

	name("tiger.example.org")
	f.change(func(c *controlplanev1.K0sControlPlane) {
		c.Annotations[controlplanev1.AcceptChangeAnnotation] = "tiger.example.org:6443"
	})
	f.settled()
	assert.Contains(t, server(), "https://tiger.example.org:6443")
	assert.Equal(t, "https://tiger.example.org:6443", state.Identity(f.controlPlane, f.cluster).Endpoint.URL())
}

// routedTo is an endpoint that routes new connections to the cluster with the given UID.
type routedTo struct {
	fakeWorkloads

	cluster types.UID
}

func (l routedTo) Ready(ctx context.Context, access workloadclient.Access) workloadclient.Readiness {
	return workloadclient.Readiness{ProbeResult: l.fakeWorkloads.Ready(ctx, access).ProbeResult, ClusterUID: l.cluster}
}

func TestReconcile_ProbeDetectsClusterMismatch(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	original := routedTo{fakeWorkloads{f}, state.RecordedClusterUID(f.controlPlane, f.cluster)}
	f.reconciler.Workloads = routedTo{fakeWorkloads{f}, "another"}
	f.clock.Step(time.Minute)
	for range 4 { // The load balancer alternates between the clusters.
		f.step()
		assert.Contains(
			t,
			f.requireCondition(controlplanev1.EndpointReadyCondition, metav1.ConditionFalse).Message,
			"UID another",
		)
		f.requireCondition(controlplanev1.AvailableCondition, metav1.ConditionFalse)
		f.reconciler.Workloads = original
	}
	f.until("the mismatch is cleared", func() bool {
		return f.condition(controlplanev1.AvailableCondition).Status == metav1.ConditionTrue
	})
}
