// SPDX-License-Identifier: Apache-2.0

package app

import (
	"crypto/rand"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// The test runs the complete manager while a control plane is initialized. A watch must trigger every step.
func TestManager_BootstrapsControllers(t *testing.T) {
	f := &fixture{T: t, namespace: env.Namespace(t)}
	f.startManager()
	cluster := testenv.Cluster(f.namespace)
	// Create the kubeconfig first, because a failed connection is retried only after a delay.
	f.create(kubeconfig(t, f.namespace))
	f.create(cluster)

	f.createController("first", bootstrapv1.ControllerRoleFirst)
	f.waitForControllerReason("first", bootstrapv1.DataSecretAvailableCondition, contract.WaitingForInfrastructure)
	env.ChangeStatus(t, cluster, func() { cluster.Status.Initialization.InfrastructureProvisioned = new(true) })
	f.waitForControllerReason("first", bootstrapv1.ControlPlaneJoinableCondition, contract.WaitingForInfrastructure)
	env.Change(t, cluster, func() {
		cluster.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{Host: "10.0.0.10", Port: 6443}
	})
	f.waitForControllerReason("first", bootstrapv1.CertificatesAvailableCondition, contract.WaitingForControlPlane)
	for _, purpose := range pki.Purposes() {
		pair, err := pki.Issuer{Clock: clock.RealClock{}, Random: rand.Reader}.Pair(purpose)
		require.NoError(t, err)
		f.create(testenv.Secret(f.namespace, purpose.SecretName(testenv.ClusterName), map[string]string{
			pki.CertKey: string(pair.Cert), pki.PrivateKeyKey: string(pair.Key),
		}))
	}
	f.waitForControllerReason("first", bootstrapv1.ReadyCondition, bootstrapv1.ReadyReason)

	f.createController("second", bootstrapv1.ControllerRoleFirst)
	f.waitForControllerReason("second", bootstrapv1.ControlPlaneJoinableCondition, bootstrapv1.InitLockHeldReason)
	require.NoError(t, env.Client.Delete(t.Context(), f.controllerMachine("first")))
	f.waitForControllerReason("second", bootstrapv1.ReadyCondition, bootstrapv1.ReadyReason)

	f.createController("third", bootstrapv1.ControllerRoleJoining)
	f.waitForControllerReason("third", bootstrapv1.ControlPlaneJoinableCondition, contract.WaitingForControlPlane)
	env.ChangeStatus(t, cluster, func() { cluster.Status.Initialization.ControlPlaneInitialized = new(true) })
	f.waitForControllerReason(
		"third",
		bootstrapv1.ControlPlaneJoinableCondition,
		bootstrapv1.WaitingForHealthyControllerReason,
	)
	f.markHealthy("second")
	f.waitForControllerReason("third", bootstrapv1.ReadyCondition, bootstrapv1.ReadyReason)
	token := f.tokenOf("third")
	f.requireExists(token)
	f.markHealthy("third")
	require.Eventually(t, func() bool {
		return apierrors.IsNotFound(env.Client.Get(t.Context(), client.ObjectKeyFromObject(token), token))
	}, watchTimeout, 50*time.Millisecond, "the token is still valid")

	// Allow the workload cache to close its watches, which would block the shutdown of the API server.
	require.NoError(t, env.Client.Delete(t.Context(), cluster))
	<-time.After(time.Second)
}

// createController creates a control plane Machine and its config.
func (f *fixture) createController(name string, role bootstrapv1.ControllerRole) {
	f.Helper()
	machine := testenv.Machine(f.namespace, name, testenv.BootstrappedBy("K0sControllerConfig", name))
	machine.Labels[clusterv1.MachineControlPlaneLabel] = ""
	machine.Spec.Version = "v1.36.3"
	f.create(machine)
	env.Create(f.T, testenv.OwnedBy(&bootstrapv1.K0sControllerConfig{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: f.namespace, Name: name, Labels: map[string]string{clusterv1.ClusterNameLabel: testenv.ClusterName},
		},
		Spec: bootstrapv1.K0sControllerConfigSpec{Role: role},
	}, machine, clusterv1.GroupVersion.WithKind("Machine")))
}

func (f *fixture) controllerMachine(name string) *clusterv1.Machine {
	f.Helper()
	machine := &clusterv1.Machine{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: name}}
	env.Get(f.T, machine)
	return machine
}

// markHealthy sets the Machine conditions that the control plane provider reports for a healthy controller.
func (f *fixture) markHealthy(name string) {
	f.Helper()
	machine := f.controllerMachine(name)
	env.ChangeStatus(f.T, machine, func() {
		for _, condition := range []string{
			contract.APIServerHealthyCondition, contract.EtcdMemberHealthyCondition, contract.K0sControllerHealthyCondition,
		} {
			conditions.Set(machine, condition, conditions.True("Healthy", ""))
		}
	})
}

func (f *fixture) waitForControllerReason(name, conditionType, reason string) {
	f.Helper()
	config := &bootstrapv1.K0sControllerConfig{}
	key := client.ObjectKey{Namespace: f.namespace, Name: name}
	if !assert.Eventually(f.T, func() bool {
		require.NoError(f.T, env.Client.Get(f.Context(), key, config))
		condition := conditions.Get(config, conditionType)
		return condition != nil && condition.Reason == reason
	}, watchTimeout, 20*time.Millisecond, "%s: %s did not report reason %s", name, conditionType, reason) {
		require.FailNow(f.T, "current conditions", "%v", config.Status.Conditions)
	}
}

// tokenOf returns an object with the key of a config's bootstrap token Secret in the workload cluster.
func (f *fixture) tokenOf(name string) *corev1.Secret {
	f.Helper()
	record := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: jointoken.RecordName(name)}}
	f.requireExists(record)
	return &corev1.Secret{ObjectMeta: metav1.ObjectMeta{
		Namespace: jointoken.Namespace, Name: "bootstrap-token-" + string(record.Data["token-id"]),
	}}
}
