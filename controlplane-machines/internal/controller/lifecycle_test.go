// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestReconcile_SingleReplicaLifecycle(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.reconcile()
	name := records.ControlPlane.Get(f.controlPlane).NextMachine
	require.NotEmpty(t, name, "a name is recorded first")
	assert.Empty(t, f.names())

	f.reconcile()
	require.Equal(t, []string{name}, f.names())
	machine := get(f, name, &clusterv1.Machine{})
	assert.True(t, metav1.IsControlledBy(machine, f.controlPlane))
	assert.Contains(t, machine.Annotations, contract.LeaveHookAnnotation)
	config := get(f, name, &bootstrapv1.K0sControllerConfig{})
	assert.Equal(t, bootstrapv1.ControllerRoleFirst, config.Spec.Role)
	assert.Equal(t, testenv.ClusterName, f.infrastructure(name).GetLabels()[clusterv1.ClusterNameLabel])

	f.settled()
	f.requireCondition(controlplanev1.InitializedCondition, metav1.ConditionTrue)
	f.requireCondition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	assert.Empty(t, records.ControlPlane.Get(f.controlPlane).NextMachine, "the reservation is cleared")
	assert.True(t, contract.IsHealthyMember(get(f, name, &clusterv1.Machine{})))
	assert.Equal(t, []string{name}, f.double.Voters())
	f.checkSecrets()
	f.deleteControlPlane()
}

// checkSecrets verifies that all Secrets exist and are owned by the Cluster.
func (f *fixture) checkSecrets() {
	f.t.Helper()
	names := []string{contract.KubeconfigName(f.cluster.Name), contract.JoinInfoName(f.cluster.Name)}
	for _, purpose := range pki.Purposes() {
		names = append(names, purpose.SecretName(f.cluster.Name))
	}
	for _, name := range names {
		secret := get(f, name, &corev1.Secret{})
		assert.True(f.t, metav1.IsControlledBy(secret, f.cluster), name)
		assert.Equal(f.t, f.cluster.Name, secret.Labels[clusterv1.ClusterNameLabel], name)
	}
}

// deleteControlPlane deletes the control plane and waits until it is gone.
func (f *fixture) deleteControlPlane() {
	f.t.Helper()
	f.deleteCluster()
	for range 20 {
		if f.gone(f.controlPlane.DeepCopy()) {
			break
		}
		_, err := f.tryReconcile()
		require.NoError(f.t, err)
		require.NoError(f.t, f.double.Step(f.t.Context()))
		f.clock.Step(stepInterval)
	}
	assert.True(f.t, f.gone(f.controlPlane.DeepCopy()), "%s", f.conditions())
	assert.Empty(f.t, f.names())
}

func TestReconcile_KeepsOtherTemplateOwners(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	another := testenv.Cluster(f.namespace, func(c *clusterv1.Cluster) { c.Name = "another" })
	env.Create(t, another)
	shared := testenv.InfraMachineTemplate(f.namespace, template, nil)
	env.Get(t, shared)
	shared.SetOwnerReferences([]metav1.OwnerReference{{
		APIVersion: clusterv1.GroupVersion.String(), Kind: clusterv1.ClusterKind, Name: another.Name, UID: another.UID,
	}})
	require.NoError(t, env.Client.Update(t.Context(), shared))
	f.settled()
	env.Get(t, shared)
	owners := make([]string, 0, 2)
	for _, owner := range shared.GetOwnerReferences() {
		owners = append(owners, owner.Name)
	}
	assert.Equal(t, []string{another.Name, f.cluster.Name}, owners)
}

func TestReconcile_JoinsControllersOneAtATime(t *testing.T) {
	t.Parallel()
	f := newFixture(t, replicas(3))
	peak := 0
	f.until("three voters", func() bool {
		voters := len(f.double.Voters())
		assert.LessOrEqual(t, len(f.names()), voters+1, "one joins at a time")
		peak = max(peak, len(f.names()))
		return voters == 3
	})
	f.settled()
	assert.Equal(t, 3, peak)
	assert.Equal(t, int32(3), *f.controlPlane.Status.Replicas)
	assert.Equal(t, int32(3), *f.controlPlane.Status.ReadyReplicas)
	assert.Equal(t, int32(3), *f.controlPlane.Status.UpToDateReplicas)
	assert.Equal(t, release, f.controlPlane.Status.Version)
	first := 0
	for _, name := range f.names() {
		if get(f, name, &bootstrapv1.K0sControllerConfig{}).Spec.Role == bootstrapv1.ControllerRoleFirst {
			first++
		}
	}
	assert.Equal(t, 1, first)
	f.assertIdleAcrossRestart()
	f.deleteControlPlane()
}

// assertIdleAcrossRestart verifies that nothing is written before or after a manager restart.
func (f *fixture) assertIdleAcrossRestart() {
	f.t.Helper()
	f.assertIdle()
	f.reconciler = f.newReconciler(env.Client)
	f.assertIdle()
}

// assertIdle verifies that reconciles write nothing. It backdates the transition times first, because their one-second
// resolution would hide a condition that flaps within a reconcile.
func (f *fixture) assertIdle() {
	f.t.Helper()
	for i := range f.controlPlane.Status.Conditions {
		since := &f.controlPlane.Status.Conditions[i].LastTransitionTime
		since.Time = since.Add(-time.Hour)
	}
	require.NoError(f.t, env.Client.Status().Update(f.t.Context(), f.controlPlane))
	before, reported := f.versions(), f.conditions()
	for range 3 {
		f.step()
	}
	assert.Equal(f.t, before, f.versions())
	assert.Equal(f.t, reported, f.conditions())
}

func TestReconcile_ScalesUpAndDown(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	f.change(replicas(3))
	f.until("three voters", func() bool { return len(f.double.Voters()) == 3 })
	f.settled()
	f.change(replicas(1))
	f.until("one voter", func() bool { return len(f.double.Voters()) == 1 })
	f.settled()
	assert.Equal(t, f.names(), f.double.Voters())
	f.requireCondition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
}

func TestReconcile_RolloutReplacesAllMachines(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		replicas int32
		strategy func(*controlplanev1.K0sControlPlane)
		change   func(*controlplanev1.K0sControlPlane)
		peak     int
	}{
		"One": {replicas: 1, change: otherTemplate, peak: 2},
		"Three": {
			replicas: 3, change: func(c *controlplanev1.K0sControlPlane) { c.Spec.Version = "v1.36.4+k0s.0" }, peak: 4,
		},
		"DeleteFirst": {replicas: 3, strategy: deleteFirst, change: otherTemplate, peak: 3},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, replicas(tc.replicas))
			if tc.strategy != nil {
				f.change(tc.strategy)
			}
			env.Create(t, testenv.InfraMachineTemplate(f.namespace, "large", map[string]any{"size": "l"}))
			f.settled()
			before := f.names()
			f.change(tc.change)
			peak := 0
			f.until("the Machines are replaced", func() bool {
				now := f.names()
				peak = max(peak, len(now))
				return !slices.ContainsFunc(before, func(name string) bool { return slices.Contains(now, name) })
			})
			f.settled()
			assert.Equal(t, tc.peak, peak)
			assert.Len(t, f.double.Voters(), int(tc.replicas))
			f.requireCondition(controlplanev1.MachinesUpToDateCondition, metav1.ConditionTrue)
		})
	}
}

func otherTemplate(c *controlplanev1.K0sControlPlane) {
	c.Spec.MachineTemplate.Spec.InfrastructureRef.Name = "large"
}

func TestReconcile_UpdatesMachinesInPlace(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	name := f.names()[0]
	f.change(func(c *controlplanev1.K0sControlPlane) {
		c.Spec.MachineTemplate.ObjectMeta.Labels = map[string]string{"team": "zoo"}
		c.Spec.MachineTemplate.ObjectMeta.Annotations = map[string]string{"note": "feed"}
		c.Spec.MachineTemplate.Spec.Deletion.NodeDrainTimeoutSeconds = new(int32(60))
	})
	f.settled()
	require.Equal(t, []string{name}, f.names())
	machine := get(f, name, &clusterv1.Machine{})
	assert.Equal(t, int32(60), *machine.Spec.Deletion.NodeDrainTimeoutSeconds)
	for _, object := range []client.Object{machine, get(f, name, &bootstrapv1.K0sControllerConfig{}), f.infrastructure(name)} {
		assert.Equal(t, "zoo", object.GetLabels()["team"], "%T", object)
		assert.Equal(t, "feed", object.GetAnnotations()["note"], "%T", object)
	}
	f.change(func(c *controlplanev1.K0sControlPlane) {
		c.Spec.MachineTemplate.ObjectMeta.Labels, c.Spec.MachineTemplate.ObjectMeta.Annotations = nil, nil
	})
	f.settled()
	for _, object := range []client.Object{get(f, name, &clusterv1.Machine{}), f.infrastructure(name)} {
		assert.NotContains(t, object.GetLabels(), "team", "a label removed from the spec is removed")
		assert.NotContains(t, object.GetAnnotations(), "note")
		assert.Equal(t, f.cluster.Name, object.GetLabels()[clusterv1.ClusterNameLabel], "the cluster label is kept")
	}
}

func TestReconcile_SpreadsAcrossFailureDomains(t *testing.T) {
	t.Parallel()
	f := newFixture(t, replicas(3))
	for _, name := range []string{"a", "b", "c"} {
		f.cluster.Status.FailureDomains = append(f.cluster.Status.FailureDomains,
			clusterv1.FailureDomain{Name: name, ControlPlane: new(true)})
	}
	require.NoError(t, env.Client.Status().Update(t.Context(), f.cluster))
	f.settled()
	domains := make([]string, 0, 3)
	for _, machine := range f.machines() {
		domains = append(domains, machine.Spec.FailureDomain)
	}
	slices.Sort(domains)
	assert.Equal(t, []string{"a", "b", "c"}, domains)
}

func TestReconcile_RecoversLostStatus(t *testing.T) {
	t.Parallel()
	f := newFixture(t, replicas(3)).settled()
	before := f.names()
	f.controlPlane.Status = controlplanev1.K0sControlPlaneStatus{}
	f.controlPlane.Status.Replicas = new(int32(0))
	require.NoError(t, env.Client.Status().Update(t.Context(), f.controlPlane))
	f.cluster.Status.Initialization.ControlPlaneInitialized = nil
	require.NoError(t, env.Client.Status().Update(t.Context(), f.cluster))
	f.reconciler = f.newReconciler(env.Client)
	f.reconcile()
	assert.True(t, f.controlPlane.Initialized())
	f.settled()
	assert.Equal(t, before, f.names())
}

func TestReconcile_StopsAtForeignMachines(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	machine := testenv.Machine(f.namespace, "foreign")
	machine.Labels[clusterv1.MachineControlPlaneLabel] = ""
	env.Create(t, machine)
	f.reconcile()
	assert.Contains(t, f.requireCondition(controlplanev1.AvailableCondition, metav1.ConditionFalse).Message, "foreign")
	assert.Len(t, f.names(), 1)
	assert.Empty(t, records.ControlPlane.Get(f.controlPlane).NextMachine)
}

func TestReconcile_WritesNothingWhilePaused(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.cluster.Spec.Paused = new(true)
	require.NoError(t, env.Client.Update(t.Context(), f.cluster))
	f.reconcile()
	f.requireCondition(controlplanev1.PausedCondition, metav1.ConditionTrue)
	before := f.versions()
	f.reconcile()
	assert.Equal(t, before, f.versions())
	assert.Empty(t, f.controlPlane.Finalizers)
	env.Get(t, f.cluster)
	f.cluster.Spec.Paused = new(false)
	require.NoError(t, env.Client.Update(t.Context(), f.cluster))
	f.settled()
	f.requireCondition(controlplanev1.PausedCondition, metav1.ConditionFalse)
}

func TestReconcile_WaitsForPrerequisites(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		prepare   func(f *fixture)
		condition string
		message   string
	}{
		"Infrastructure": {
			prepare: func(f *fixture) {
				f.cluster.Status.Initialization.InfrastructureProvisioned = nil
				require.NoError(f.t, env.Client.Status().Update(f.t.Context(), f.cluster))
			},
			condition: controlplanev1.EndpointReadyCondition, message: "infrastructure of Cluster",
		},
		"Endpoint": {
			prepare: func(f *fixture) {
				f.cluster.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{}
				require.NoError(f.t, env.Client.Update(f.t.Context(), f.cluster))
			},
			condition: controlplanev1.EndpointReadyCondition, message: "controlPlaneEndpoint",
		},
		"Template": {
			prepare: func(f *fixture) {
				f.change(func(c *controlplanev1.K0sControlPlane) {
					c.Spec.MachineTemplate.Spec.InfrastructureRef.Name = "nowhere"
				})
			},
			condition: controlplanev1.ConfigurationAppliedCondition, message: "nowhere",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			tc.prepare(f)
			for range 3 {
				f.reconcile()
			}
			assert.Contains(t, f.requireCondition(tc.condition, metav1.ConditionFalse).Message, tc.message)
			assert.Empty(t, f.names())
			assert.Zero(t, *f.controlPlane.Status.Replicas, "counters are explicit zeros")
		})
	}
}

func TestReconcile_RestoredControlPlaneWaitsForCAs(t *testing.T) {
	t.Parallel()
	f := newFixture(t, func(c *controlplanev1.K0sControlPlane) {
		cluster := &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Namespace: c.Namespace, Name: testenv.ClusterName}}
		identity.Format().Set(c, identity.Record{Cluster: identity.For(cluster).Cluster, Storage: "original"})
	})
	f.step()
	assert.Contains(
		t,
		f.requireCondition(controlplanev1.CertificatesAvailableCondition, metav1.ConditionFalse).Message,
		"is missing",
	)
	assert.Empty(t, f.names())
}

func TestReconcile_RejectsRotatedKeys(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	before := f.names()
	access := get(f, contract.KubeconfigName(f.cluster.Name), &corev1.Secret{})
	for _, purpose := range pki.Purposes() {
		secret := get(f, purpose.SecretName(f.cluster.Name), &corev1.Secret{})
		pair, err := f.reconciler.Issuer.Pair(purpose)
		require.NoError(t, err)
		own := secret.DeepCopy()
		env.Change(t, secret, func() { secret.Data[pki.CertKey], secret.Data[pki.PrivateKeyKey] = pair.Cert, pair.Key })
		f.change(replicas(3))
		for range 3 {
			f.step()
		}
		assert.Contains(t, f.requireCondition(controlplanev1.CertificatesAvailableCondition, metav1.ConditionFalse).Message,
			"Secret "+secret.Name+": the key has changed since the cluster was initialized")
		assert.Equal(t, before, f.names())
		assert.Equal(t, access.Data, get(f, access.Name, &corev1.Secret{}).Data)
		assert.True(t, conditions.IsTrue(get(f, before[0], &clusterv1.Machine{}), contract.K0sControllerHealthyCondition))

		env.Change(t, secret, func() { secret.Data = own.Data })
		f.change(replicas(1))
		f.settled()
		f.requireCondition(controlplanev1.CertificatesAvailableCondition, metav1.ConditionTrue)
	}
}

func TestReconcile_DoesNotRegenerateMissingCA(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	before := f.names()
	ca := get(f, pki.KubernetesCA.SecretName(f.cluster.Name), &corev1.Secret{})
	recovery := get(f, contract.RecoverySecretName(f.cluster.Name), &corev1.Secret{})
	env.Change(t, recovery, func() { recovery.Finalizers = nil })
	require.NoError(t, env.Client.Delete(t.Context(), recovery))
	require.NoError(t, env.Client.Delete(t.Context(), ca.DeepCopy()))
	f.change(replicas(3))
	for range 5 {
		f.step()
	}
	f.requireCondition(controlplanev1.CertificatesAvailableCondition, metav1.ConditionFalse)
	assert.Equal(t, before, f.names())
	assert.True(t, conditions.IsTrue(get(f, before[0], &clusterv1.Machine{}), contract.K0sControllerHealthyCondition))

	ca.ResourceVersion, ca.UID = "", ""
	require.NoError(t, env.Client.Create(t.Context(), ca))
	f.settled()
	f.requireCondition(controlplanev1.CertificatesAvailableCondition, metav1.ConditionTrue)
	assert.Len(t, f.names(), 3, fmt.Sprint(f.names()))
}

func TestReconcile_RollsOutKonnectivityChange(t *testing.T) {
	t.Parallel()
	f := newFixture(t, replicas(1)).settled()
	old := f.names()[0]
	f.change(func(c *controlplanev1.K0sControlPlane) { c.Spec.Konnectivity = controlplanev1.KonnectivityDisabled })
	f.until("the Machine is replaced", func() bool { return len(f.names()) == 1 && f.names()[0] != old })
	config := get(f, f.settled().names()[0], &bootstrapv1.K0sControllerConfig{})
	assert.Contains(t, config.Spec.Args, bootstrapv1.ControllerArg("--disable-components=konnectivity-server"))
	f.requireCondition(controlplanev1.RollingOutCondition, metav1.ConditionFalse)
}

func TestReconcile_RecordsPeerAddress(t *testing.T) {
	t.Parallel()
	f := newFixture(t, replicas(1)).settled()
	machine := &f.machines()[0]
	peer := contract.JoinAddress(machine)
	require.NotEmpty(t, peer)
	machine.Status.Addresses = []clusterv1.MachineAddress{{Type: clusterv1.MachineInternalIP, Address: "192.0.2.7"}}
	require.NoError(t, env.Client.Status().Update(t.Context(), machine))
	f.reconcile()
	assert.Equal(t, peer, contract.JoinAddress(&f.machines()[0]))
}
