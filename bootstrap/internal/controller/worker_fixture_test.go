// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"crypto/rand"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// setUpWorker creates a worker and its prerequisites.
func (f *fixture) setUpWorker(overrides ...func(*bootstrapv1.K0sWorkerConfig)) {
	f.t.Helper()
	f.create(testenv.Cluster(f.namespace, testenv.Initialized("10.0.0.10", 6443)), joinInfo(f.t, f.namespace))
	f.createWorker(overrides...)
}

// createWorker creates a worker Machine and its config.
func (f *fixture) createWorker(overrides ...func(*bootstrapv1.K0sWorkerConfig)) {
	f.t.Helper()
	machine := workerMachine(f.namespace)
	f.create(machine)
	f.create(testenv.OwnedBy(newWorkerConfig(f.namespace, overrides...), machine, machineKind))
}

func newWorkerConfig(namespace string, overrides ...func(*bootstrapv1.K0sWorkerConfig)) *bootstrapv1.K0sWorkerConfig {
	config := &bootstrapv1.K0sWorkerConfig{ObjectMeta: metav1.ObjectMeta{
		Namespace: namespace, Name: name, Labels: map[string]string{clusterv1.ClusterNameLabel: testenv.ClusterName},
	}}
	for _, override := range overrides {
		override(config)
	}
	return config
}

func joinInfo(t testing.TB, namespace string) *corev1.Secret {
	t.Helper()
	secret, err := contract.JoinInfoSecret(client.ObjectKey{Namespace: namespace, Name: testenv.ClusterName},
		contract.JoinInfo{WorkerURL: "https://10.0.0.10:6443", CA: ca(t)})
	require.NoError(t, err)
	return secret
}

func ca(t testing.TB) []byte {
	t.Helper()
	pair, err := pki.Issuer{Clock: testenv.Clock(), Random: rand.Reader}.Pair(pki.KubernetesCA)
	require.NoError(t, err)
	return pair.Cert
}

func workerMachine(namespace string) *clusterv1.Machine {
	return testenv.Machine(namespace, name, testenv.BootstrappedBy("K0sWorkerConfig", name),
		func(machine *clusterv1.Machine) { machine.Spec.Version = "v1.36.3" })
}

// hasNode sets the nodeRef, as Cluster API does after a machine has joined.
func hasNode(machine *clusterv1.Machine) {
	machine.Status.NodeRef = clusterv1.MachineNodeReference{Name: "node-1"}
}

func hasNoNode(machine *clusterv1.Machine) { machine.Status.NodeRef = clusterv1.MachineNodeReference{} }

func controllerOf(object metav1.Object) string {
	owner := metav1.GetControllerOf(object)
	if owner == nil {
		return ""
	}
	return owner.Kind + "/" + owner.Name
}
