// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
)

func TestEndpoint_DefaultsToClusterIP(t *testing.T) {
	t.Parallel()
	f := newFixture(t, func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Service.Type = "" })
	f.reconcile()
	f.reconcile()
	condition := f.condition(controlplanev1.EndpointReadyCondition, metav1.ConditionTrue)
	assert.Contains(t, condition.Message, "network of the management cluster")
	ip := get(f, f.names().Service(), &corev1.Service{}).Spec.ClusterIP
	assert.Contains(t, string(f.secret("kubeconfig").Data["value"]), "https://"+ip+":6443")
}

func TestEndpoint_UsesSpecValue(t *testing.T) {
	t.Parallel()
	endpoint := clusterv1.APIEndpoint{Host: "api.example.org", Port: 443}
	f := newFixture(t, func(c *controlplanev1.K0smotronControlPlane) { c.Spec.ControlPlaneEndpoint = endpoint })
	f.reconcile()
	f.reconcile()
	f.runEtcd(1)
	f.runK0s(1)
	f.workload.up()
	f.reconcile()
	assert.True(t, f.controlPlane.Initialized())
	assert.Equal(t, endpoint, f.controlPlane.Spec.ControlPlaneEndpoint)
	assert.Contains(t, string(f.secret("kubeconfig").Data["value"]), "https://api.example.org:443")
}

func TestEndpoint_ReportsChangedLoadBalancerAddress(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	before := f.deployment()
	service := get(f, f.names().Service(), &corev1.Service{})
	service.Status.LoadBalancer.Ingress[0].IP = "10.211.0.201"
	require.NoError(t, env.Client.Status().Update(t.Context(), service))
	f.reconcile()
	condition := f.condition(controlplanev1.EndpointReadyCondition, metav1.ConditionFalse)
	assert.Contains(t, condition.Message, "machines use the address "+address+", but Service tiger-api has 10.211.0.201")
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionFalse)
	assert.Equal(t, address, f.controlPlane.Spec.ControlPlaneEndpoint.Host)
	assert.Equal(t, before.Generation, f.deployment().Generation)
}

func TestEndpoint_RecreatedServiceKeepsAddressAndPorts(t *testing.T) { // Not parallel: Nodes are cluster-scoped.
	f := newFixture(t).available()
	require.NoError(t, env.Client.Delete(t.Context(), get(f, f.names().Service(), &corev1.Service{})))
	f.reconcile()
	assert.Equal(t, address, get(f, f.names().Service(), &corev1.Service{}).Spec.LoadBalancerIP)

	for _, kind := range []controlplanev1.ServiceType{"ClusterIP", "NodePort"} {
		t.Run(string(kind), func(t *testing.T) {
			f := newFixture(t, func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Service.Type = kind })
			f.node("node-of-"+strings.ToLower(string(kind)), "10.211.0.77", corev1.ConditionTrue)
			f.reconcile()
			f.reconcile()
			f.runEtcd(1)
			f.runK0s(1)
			f.workload.up()
			f.reconcile()
			f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
			before := get(f, f.names().Service(), &corev1.Service{})
			require.NoError(t, env.Client.Delete(t.Context(), before.DeepCopy()))
			f.reconcile()
			after := get(f, f.names().Service(), &corev1.Service{})
			assert.Equal(t, before.Spec.Ports, after.Spec.Ports)
			if kind == "ClusterIP" {
				assert.Equal(t, before.Spec.ClusterIP, after.Spec.ClusterIP)
			}
			f.reconcile()
			f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
		})
	}
}

func TestEndpoint_NodePortUsesReadyNode(t *testing.T) { // Not parallel: Nodes are cluster-scoped.
	f := newFixture(t, func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.Service.Type = controlplanev1.ServiceTypeNodePort
	})
	f.node("node-a", "10.211.0.10", corev1.ConditionFalse)
	f.reconcile()
	f.reconcile()
	assert.Contains(t, f.condition(controlplanev1.EndpointReadyCondition, metav1.ConditionFalse).Message, "Ready node")

	second := f.node("node-b", "10.211.0.11", corev1.ConditionTrue)
	f.reconcile()
	ports := get(f, f.names().Service(), &corev1.Service{}).Spec.Ports
	require.NotZero(t, ports[0].NodePort)
	assert.Contains(t, string(f.revision().Data["k0s.yaml"]), "10.211.0.11")

	f.runEtcd(1)
	f.runK0s(1)
	f.workload.up()
	f.reconcile()
	f.reconcile()
	assert.Equal(
		t,
		clusterv1.APIEndpoint{Host: "10.211.0.11", Port: ports[0].NodePort},
		f.controlPlane.Spec.ControlPlaneEndpoint,
	)
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)

	f.setReady(second, corev1.ConditionFalse)
	f.reconcile()
	condition := f.condition(controlplanev1.EndpointReadyCondition, metav1.ConditionFalse)
	assert.Contains(t, condition.Message, "10.211.0.11")
	assert.Equal(t, "10.211.0.11", f.controlPlane.Spec.ControlPlaneEndpoint.Host)
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionFalse)

	f.setReady(second, corev1.ConditionTrue)
	f.reconcile()
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
}

// The ports are in the static band (KEP-3668), so they are not allocated to the Services of other tests.
func TestEndpoint_UsesRequestedNodePorts(t *testing.T) {
	t.Parallel()
	f := newFixture(t, func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.Service = controlplanev1.ServiceSpec{Type: "NodePort", APIPort: 30043, KonnectivityPort: 30032}
		c.Spec.ExternalAddress = "api.example.org"
	})
	f.reconcile()
	f.reconcile()
	ports := get(f, f.names().Service(), &corev1.Service{}).Spec.Ports
	assert.Equal(t, int32(30043), ports[0].NodePort)
	assert.Equal(t, int32(30032), ports[1].NodePort)
	assert.Contains(t, string(f.secret("kubeconfig").Data["value"]), "https://api.example.org:30043")
}

func TestReconcile_ProtectsK3sAPIPort(t *testing.T) { // Not parallel: Nodes are cluster-scoped.
	f := newFixture(t, func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Service.APIPort = 6443 })
	server := f.node("k3s-server", "10.211.0.12", corev1.ConditionFalse)
	server.Labels = map[string]string{"node-role.kubernetes.io/control-plane": "true"}
	server.Annotations = map[string]string{"k3s.io/node-args": `["server"]`}
	require.NoError(t, env.Client.Update(t.Context(), server))
	f.reconcile()
	f.reconcile()
	assert.Contains(t, f.condition(controlplanev1.EndpointReadyCondition, metav1.ConditionFalse).Message, "port 6443")
	key := client.ObjectKey{Namespace: f.controlPlane.Namespace, Name: f.names().Service()}
	assert.True(t, apierrors.IsNotFound(env.Client.Get(t.Context(), key, &corev1.Service{})))

	for _, port := range []int32{0, 6443} {
		f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Service.APIPort = port })
		f.reconcile()
		assert.EqualValues(t, 30443, get(f, key.Name, &corev1.Service{}).Spec.Ports[0].Port)
	}
}
