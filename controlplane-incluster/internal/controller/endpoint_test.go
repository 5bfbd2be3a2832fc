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

// TestClusterIP: without anything else the control plane serves its own network, and says so.
func TestClusterIP(t *testing.T) {
	t.Parallel()
	w := newWorld(t, func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Service.Type = "" })
	w.reconcile()
	w.reconcile()
	condition := w.is(controlplanev1.EndpointReadyCondition, metav1.ConditionTrue)
	assert.Contains(t, condition.Message, "network of the management cluster")
	ip := get(w, w.names().Service(), &corev1.Service{}).Spec.ClusterIP
	assert.Contains(t, string(w.secret("kubeconfig").Data["value"]), "https://"+ip+":6443")
}

// TestUserSetsTheEndpoint: it is taken as it is.
func TestUserSetsTheEndpoint(t *testing.T) {
	t.Parallel()
	endpoint := clusterv1.APIEndpoint{Host: "api.example.org", Port: 443}
	w := newWorld(t, func(c *controlplanev1.K0smotronControlPlane) { c.Spec.ControlPlaneEndpoint = endpoint })
	w.reconcile()
	w.reconcile()
	w.runEtcd(1)
	w.runK0s(1)
	w.hosted.up()
	w.reconcile()
	assert.True(t, w.controlPlane.Initialized())
	assert.Equal(t, endpoint, w.controlPlane.Spec.ControlPlaneEndpoint)
	assert.Contains(t, string(w.secret("kubeconfig").Data["value"]), "https://api.example.org:443")
}

// TestAddressIsFinal: a load balancer that gives another address later does not move the endpoint, and that is told.
func TestAddressIsFinal(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	before := w.deployment()
	service := get(w, w.names().Service(), &corev1.Service{})
	service.Status.LoadBalancer.Ingress[0].IP = "10.211.0.201"
	require.NoError(t, env.Client.Status().Update(t.Context(), service))
	w.reconcile()
	told := w.is(controlplanev1.EndpointReadyCondition, metav1.ConditionFalse)
	assert.Contains(t, told.Message, "machines use the address "+address+", and Service tiger-api has 10.211.0.201")
	w.is(controlplanev1.AvailableCondition, metav1.ConditionFalse)
	assert.Equal(t, address, w.controlPlane.Spec.ControlPlaneEndpoint.Host)
	assert.Equal(t, before.Generation, w.deployment().Generation)
}

// TestServiceComesBackWhereItWas: one that is deleted asks for the address and the ports that machines know.
func TestServiceComesBackWhereItWas(t *testing.T) { // Nodes belong to no namespace.
	w := newWorld(t).available()
	require.NoError(t, env.Client.Delete(t.Context(), get(w, w.names().Service(), &corev1.Service{})))
	w.reconcile()
	assert.Equal(t, address, get(w, w.names().Service(), &corev1.Service{}).Spec.LoadBalancerIP)

	for _, kind := range []controlplanev1.ServiceType{"ClusterIP", "NodePort"} {
		t.Run(string(kind), func(t *testing.T) {
			w := newWorld(t, func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Service.Type = kind })
			w.node("node-of-"+strings.ToLower(string(kind)), "10.211.0.77", corev1.ConditionTrue)
			w.reconcile()
			w.reconcile()
			w.runEtcd(1)
			w.runK0s(1)
			w.hosted.up()
			w.reconcile()
			w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)
			before := get(w, w.names().Service(), &corev1.Service{})
			require.NoError(t, env.Client.Delete(t.Context(), before.DeepCopy()))
			w.reconcile()
			after := get(w, w.names().Service(), &corev1.Service{})
			assert.Equal(t, before.Spec.Ports, after.Spec.Ports)
			if kind == "ClusterIP" {
				assert.Equal(t, before.Spec.ClusterIP, after.Spec.ClusterIP)
			}
			w.reconcile()
			w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)
		})
	}
}

// TestSilentEndpoint: pods are ready, and nobody reaches them where the machines do.
func TestSilentEndpoint(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	w.hosted.says(0, "the request to the API server timed out")
	w.reconcile()
	told := w.is(controlplanev1.EndpointReadyCondition, metav1.ConditionFalse)
	assert.Contains(t, told.Message, "https://10.211.0.200:30443: the request to the API server timed out")
	w.is(controlplanev1.AvailableCondition, metav1.ConditionFalse)
	w.hosted.up()
	w.reconcile()
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)
}

// TestNodePort: allocated ports are read back, the address is that of a Ready node, it is kept, and it is missed.
func TestNodePort(t *testing.T) { // Nodes belong to no namespace.
	w := newWorld(t, func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.Service.Type = controlplanev1.ServiceTypeNodePort
	})
	w.node("node-a", "10.211.0.10", corev1.ConditionFalse)
	w.reconcile()
	w.reconcile()
	assert.Contains(t, w.is(controlplanev1.EndpointReadyCondition, metav1.ConditionFalse).Message, "Ready node")

	second := w.node("node-b", "10.211.0.11", corev1.ConditionTrue)
	w.reconcile()
	ports := get(w, w.names().Service(), &corev1.Service{}).Spec.Ports
	require.NotZero(t, ports[0].NodePort)
	assert.Contains(t, string(w.revision().Data["k0s.yaml"]), "10.211.0.11")

	w.runEtcd(1)
	w.runK0s(1)
	w.hosted.up()
	w.reconcile()
	w.reconcile()
	assert.Equal(
		t,
		clusterv1.APIEndpoint{Host: "10.211.0.11", Port: ports[0].NodePort},
		w.controlPlane.Spec.ControlPlaneEndpoint,
	)
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)

	w.setReady(second, corev1.ConditionFalse)
	w.reconcile()
	told := w.is(controlplanev1.EndpointReadyCondition, metav1.ConditionFalse)
	assert.Contains(t, told.Message, "10.211.0.11")
	assert.Equal(t, "10.211.0.11", w.controlPlane.Spec.ControlPlaneEndpoint.Host)
	w.is(controlplanev1.AvailableCondition, metav1.ConditionFalse)

	w.setReady(second, corev1.ConditionTrue)
	w.reconcile()
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)
}

// TestWishedNodePorts: what the user asks for is asked of the management cluster. The ports are of the range's lower
// band, from which Kubernetes gives none to the Services of other tests (KEP-3668).
func TestWishedNodePorts(t *testing.T) {
	t.Parallel()
	w := newWorld(t, func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.Service = controlplanev1.ServiceSpec{Type: "NodePort", APIPort: 30043, KonnectivityPort: 30032}
		c.Spec.ExternalAddress = "api.example.org"
	})
	w.reconcile()
	w.reconcile()
	ports := get(w, w.names().Service(), &corev1.Service{}).Spec.Ports
	assert.Equal(t, int32(30043), ports[0].NodePort)
	assert.Equal(t, int32(30032), ports[1].NodePort)
	assert.Contains(t, string(w.secret("kubeconfig").Data["value"]), "https://api.example.org:30043")
}

func TestReconcile_ProtectsK3sAPIPort(t *testing.T) { // Not parallel: Nodes are cluster-scoped.
	w := newWorld(t, func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Service.APIPort = 6443 })
	server := w.node("k3s-server", "10.211.0.12", corev1.ConditionFalse)
	server.Labels = map[string]string{"node-role.kubernetes.io/control-plane": "true"}
	server.Annotations = map[string]string{"k3s.io/node-args": `["server"]`}
	require.NoError(t, env.Client.Update(t.Context(), server))
	w.reconcile()
	w.reconcile()
	assert.Contains(t, w.is(controlplanev1.EndpointReadyCondition, metav1.ConditionFalse).Message, "port 6443")
	key := client.ObjectKey{Namespace: w.controlPlane.Namespace, Name: w.names().Service()}
	assert.True(t, apierrors.IsNotFound(env.Client.Get(t.Context(), key, &corev1.Service{})))

	for _, port := range []int32{0, 6443} {
		w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Service.APIPort = port })
		w.reconcile()
		assert.EqualValues(t, 30443, get(w, key.Name, &corev1.Service{}).Spec.Ports[0].Port)
	}
}
