// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"crypto/rand"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// lockName is the name of the init lock.
const lockName = testenv.ClusterName + "-k0s-init"

var machineKind = clusterv1.GroupVersion.WithKind("Machine")

// provisioned gives a Cluster its infrastructure and endpoint, but no initialized control plane.
func provisioned(cluster *clusterv1.Cluster) {
	cluster.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{Host: "10.0.0.10", Port: 6443}
	cluster.Status.Initialization.InfrastructureProvisioned = new(true)
}

// certificates returns the certificate Secrets that the control plane provider creates.
func certificates(t testing.TB, namespace string) []client.Object {
	t.Helper()
	objects := make([]client.Object, 0, len(pki.Purposes()))
	for _, purpose := range pki.Purposes() {
		pair, err := pki.Issuer{Clock: testenv.Clock(), Random: rand.Reader}.Pair(purpose)
		require.NoError(t, err)
		objects = append(objects, testenv.Secret(namespace, purpose.SecretName(testenv.ClusterName), map[string]string{
			pki.CertKey: string(pair.Cert), pki.PrivateKeyKey: string(pair.Key),
		}))
	}
	return objects
}

// setUpFirst creates a first controller and its prerequisites.
func (f *fixture) setUpFirst(overrides ...func(*bootstrapv1.K0sControllerConfig)) {
	f.t.Helper()
	f.create(testenv.Cluster(f.namespace, provisioned))
	f.create(certificates(f.t, f.namespace)...)
	f.createController(name, overrides...)
}

// setUpJoining creates a joining controller and its prerequisites, including the healthy controller tiger-a.
func (f *fixture) setUpJoining(overrides ...func(*bootstrapv1.K0sControllerConfig)) {
	f.t.Helper()
	f.create(testenv.Cluster(f.namespace, testenv.Initialized("10.0.0.10", 6443)))
	f.create(certificates(f.t, f.namespace)...)
	f.create(member(f.namespace, "tiger-a", healthy))
	f.createController(name, append([]func(*bootstrapv1.K0sControllerConfig){joiningRole}, overrides...)...)
}

// createController creates a control plane Machine and its config.
func (f *fixture) createController(machineName string, overrides ...func(*bootstrapv1.K0sControllerConfig)) {
	f.t.Helper()
	machine := member(f.namespace, machineName, testenv.BootstrappedBy("K0sControllerConfig", machineName))
	f.create(machine)
	f.create(testenv.OwnedBy(newControllerConfig(f.namespace, machineName, overrides...), machine, machineKind))
}

// member returns a control plane Machine.
func member(namespace, machineName string, overrides ...func(*clusterv1.Machine)) *clusterv1.Machine {
	machine := testenv.Machine(namespace, machineName, overrides...)
	machine.Labels[clusterv1.MachineControlPlaneLabel] = ""
	machine.Spec.Version = "v1.36.3"
	return machine
}

// healthy sets the conditions and addresses of a healthy controller.
func healthy(machine *clusterv1.Machine) {
	for _, condition := range []string{
		contract.APIServerHealthyCondition, contract.EtcdMemberHealthyCondition, contract.K0sControllerHealthyCondition,
	} {
		conditions.Set(machine, condition, conditions.True("Healthy", ""))
	}
	machine.Status.Addresses = clusterv1.MachineAddresses{
		{Type: clusterv1.MachineExternalIP, Address: "203.0.113.11"},
		{Type: clusterv1.MachineInternalIP, Address: "10.0.0.11"},
	}
}

func joiningRole(config *bootstrapv1.K0sControllerConfig) {
	config.Spec.Role = bootstrapv1.ControllerRoleJoining
}

func k0s(document string) func(*bootstrapv1.K0sControllerConfig) {
	return func(config *bootstrapv1.K0sControllerConfig) {
		if document != "" {
			config.Spec.K0s.Raw = []byte(document)
		}
	}
}

func newControllerConfig(
	namespace, configName string, overrides ...func(*bootstrapv1.K0sControllerConfig),
) *bootstrapv1.K0sControllerConfig {
	config := &bootstrapv1.K0sControllerConfig{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: namespace, Name: configName, Labels: map[string]string{clusterv1.ClusterNameLabel: testenv.ClusterName},
		},
		Spec: bootstrapv1.K0sControllerConfigSpec{Role: bootstrapv1.ControllerRoleFirst},
	}
	for _, override := range overrides {
		override(config)
	}
	return config
}

// initialize marks the Cluster's control plane as initialized.
func (f *fixture) initialize() {
	f.t.Helper()
	cluster := &clusterv1.Cluster{}
	require.NoError(f.t, f.management.Get(f.t.Context(), f.key(testenv.ClusterName), cluster))
	cluster.Status.Initialization.ControlPlaneInitialized = new(true)
	require.NoError(f.t, f.management.Status().Update(f.t.Context(), cluster))
}

// lock returns the init lock, or nil if it does not exist.
func (f *fixture) lock() *corev1.ConfigMap {
	f.t.Helper()
	lock := &corev1.ConfigMap{}
	err := f.management.Get(f.t.Context(), f.key(lockName), lock)
	if apierrors.IsNotFound(err) {
		return nil
	}
	require.NoError(f.t, err)
	return lock
}
