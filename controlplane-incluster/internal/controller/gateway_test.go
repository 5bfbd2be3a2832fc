// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/gateway"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/gateway/lookup"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/identity"
)

const tlsRouteCRD = `
metadata: {name: tlsroutes.gateway.networking.k8s.io, annotations: {api-approved.kubernetes.io: unapproved}}
spec:
  group: gateway.networking.k8s.io
  names: {kind: TLSRoute, plural: tlsroutes}
  scope: Namespaced
  versions:
  - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}`

func withIngress(c *controlplanev1.K0smotronControlPlane) {
	c.Spec.Ingress.APIHost, c.Spec.Ingress.KonnectivityHost = "api."+c.Namespace, "konnectivity."+c.Namespace
}

func (f *fixture) sameHosts(c *controlplanev1.K0smotronControlPlane) {
	c.Spec.Ingress = f.controlPlane.Spec.Ingress
}

func (f *fixture) ingresses() []networkingv1.Ingress {
	f.t.Helper()
	list := &networkingv1.IngressList{}
	require.NoError(f.t, env.Client.List(f.t.Context(), list, inNamespace(f)))
	return list.Items
}

func (f *fixture) assertEndpointProblem(reason, text string) {
	f.t.Helper()
	assert.LessOrEqual(f.t, f.reconcile().RequeueAfter, time.Minute)
	condition := f.condition(controlplanev1.EndpointReadyCondition, metav1.ConditionFalse)
	assert.Equal(f.t, reason, condition.Reason)
	assert.Contains(f.t, condition.Message, text)
}

func TestIngress_SwitchesRoutesWithoutRollout(t *testing.T) { // Not parallel: it installs a CRD.
	f := newFixture(t, withIngress).available()
	assert.Equal(t, "api."+f.namespace+":443", f.controlPlane.Spec.ControlPlaneEndpoint.String())
	before, ingress := f.deployment().Spec, f.ingresses()[0]
	f.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.Ingress.ParentRefs = []controlplanev1.ParentReference{{Name: "shared"}}
	})
	f.assertEndpointProblem(controlplanev1.InvalidConfigurationReason, "install Gateway API")
	assert.Len(t, f.ingresses(), 1)

	crd := &apiextensionsv1.CustomResourceDefinition{}
	require.NoError(t, yaml.Unmarshal([]byte(tlsRouteCRD), crd))
	require.NoError(t, env.Client.Create(t.Context(), crd))
	missing := func() bool {
		return lookup.IsNotServed(env.Client.Get(t.Context(), client.ObjectKeyFromObject(&ingress), gateway.NewTLSRoute()))
	}
	require.Eventually(t, func() bool { return !missing() }, time.Minute, 100*time.Millisecond)
	f.reconcile()
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	assert.Empty(t, f.ingresses())
	route := get(f, f.names().Route(desired.PortKonnectivity), gateway.NewTLSRoute())

	spec := f.controlPlane.Spec.Ingress
	f.remove(f.controlPlane)
	f.assertOwnedByClusterOnly(get(f, route.GetName(), route))
	f.controlPlane = newControlPlane(f.namespace, f.controlPlane.Name, withIngress)
	env.Create(t, f.controlPlane)
	f.reconcile()
	f.assertDeleted(route)
	assert.Len(t, f.ingresses(), 1)

	leftover := gateway.Routes(f.names(), spec, get(f, f.names().Service(), &corev1.Service{}))[0]
	require.NoError(t, env.Client.Create(t.Context(), leftover))
	f.reconcile()
	f.assertDeleted(leftover)

	f.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.Ingress.Deploy, c.Spec.Service.Type = new(false), controlplanev1.ServiceTypeClusterIP
	})
	f.reconcile()
	assert.Empty(t, f.ingresses())
	assert.Equal(t, before, f.deployment().Spec)
	require.NoError(t, env.Client.Delete(t.Context(), crd))
	require.Eventually(t, missing, time.Minute, 100*time.Millisecond)
}

func TestIngress_ReservesHostNamesForTheCluster(t *testing.T) {
	t.Parallel()
	older := newFixture(t)
	owner := newFixture(t, withIngress).available()
	older.change(owner.sameHosts)
	require.NoError(t, env.Client.Delete(t.Context(), owner.controlPlane))
	owner.reconcile()
	require.NoError(t, env.Client.Delete(t.Context(), &owner.ingresses()[0]))
	older.assertEndpointProblem(controlplanev1.HostNameConflictReason, "a Cluster in another namespace")
	assert.Empty(t, older.ingresses())

	require.NoError(t, env.Client.Delete(t.Context(), owner.cluster))
	older.reconcile()
	assert.Len(t, older.ingresses(), 1)
}

func TestIngress_ReleasesHostNames(t *testing.T) {
	t.Parallel()
	for name, release := range map[string]func(*fixture){
		"Deleted": func(f *fixture) { f.deleteCluster() },
		"Removed": func(f *fixture) {
			f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Ingress = controlplanev1.IngressSpec{} })
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, withIngress)
			f.reconcile()
			lease := gateway.HostLease("", f.controlPlane.Spec.Ingress.APIHost, client.ObjectKey{})
			env.Get(t, lease)
			release(f)
			f.reconcile()
			f.assertDeleted(lease)
			assert.Empty(t, f.ingresses())
		})
	}
}

func TestIngress_RejectsHostNameOfOtherApplication(t *testing.T) {
	t.Parallel()
	f := newFixture(t, withIngress)
	f.routeFromOtherNamespace()
	f.assertEndpointProblem(controlplanev1.HostNameConflictReason, "an Ingress or TLSRoute in another namespace")
	assert.Empty(t, f.ingresses())
}

func TestIngress_DeletesCopiedRoutes(t *testing.T) {
	t.Parallel()
	original := newFixture(t, withIngress).available()
	f := newFixture(t, original.sameHosts, func(c *controlplanev1.K0smotronControlPlane) {
		c.Annotations = map[string]string{
			identity.Annotation: original.controlPlane.Annotations[identity.Annotation],
		}
	})
	service := get(original, f.names().Service(), &corev1.Service{})
	env.Create(t, gateway.Routes(f.names(), f.controlPlane.Spec.Ingress, service)[0])
	original.reconcile()
	original.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	f.reconcile()
	assert.Empty(t, f.ingresses())
}

func TestIngress_InitializesOnlyWithBothRoutes(t *testing.T) {
	t.Parallel()
	f := newFixture(t, withIngress)
	f.reconcile()
	f.runEtcd(1)
	f.runK0s(1)
	f.workload.up()
	for reason, text := range map[string]string{
		controlplanev1.RouteMissingReason:        "check spec.ingress.className",
		controlplanev1.RouteToOtherClusterReason: "another cluster",
		controlplanev1.TLSTerminatedReason:       "enable TLS passthrough",
		controlplanev1.EndpointUnreachableReason: "check the DNS record",
	} {
		f.workload.result.Route = state.RouteProblem{Reason: reason}
		f.assertEndpointProblem(reason, text)
	}
	assert.False(t, f.controlPlane.Initialized())
	assert.Equal(t, "konnectivity."+f.namespace+":443", f.workload.target.Tunnel)
}

// routeFromOtherNamespace creates an Ingress of another application for the konnectivity host name.
func (f *fixture) routeFromOtherNamespace() client.Object {
	f.t.Helper()
	route := &networkingv1.Ingress{
		ObjectMeta: metav1.ObjectMeta{Namespace: env.Namespace(f.t), Name: "shop"},
		Spec:       networkingv1.IngressSpec{Rules: []networkingv1.IngressRule{{Host: "konnectivity." + f.namespace}}},
	}
	require.NoError(f.t, env.Client.Create(f.t.Context(), route))
	return route
}

func (f *fixture) hostLease() *coordinationv1.Lease {
	f.t.Helper()
	lease := gateway.HostLease("", "api."+f.namespace, client.ObjectKey{})
	env.Get(f.t, lease)
	return lease
}

func TestIngress_ChecksOtherRoutesOnlyBeforeFirstRoute(t *testing.T) {
	t.Parallel()
	f := newFixture(t, withIngress, func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Ingress.Deploy = new(false) })
	other := f.routeFromOtherNamespace()
	f.available().change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Ingress.Deploy = nil })
	f.assertEndpointProblem(controlplanev1.HostNameConflictReason, "remove that route")
	f.remove(other)
	require.Len(t, f.ingresses(), 1)

	f.routeFromOtherNamespace()
	f.remove(&f.ingresses()[0])
	assert.Len(t, f.ingresses(), 1)
}

func TestIngress_FollowsReassignedLease(t *testing.T) {
	t.Parallel()
	f, other := newFixture(t, withIngress).available(), newFixture(t)
	lease := f.hostLease()
	env.Change(t, lease, func() { lease.Spec.HolderIdentity = nil })
	f.reconcile()
	lease = f.hostLease()
	require.NotNil(t, lease.Spec.HolderIdentity)

	env.Change(t, lease, func() { lease.Spec.HolderIdentity = new(client.ObjectKeyFromObject(other.cluster).String()) })
	f.reconciler.Live = interceptor.NewClient(env.Client, interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
			assert.IsNotType(t, &networkingv1.IngressList{}, list, "a blocked control plane must not list routes")
			return c.List(ctx, list, options...)
		},
	})
	f.remove(&f.ingresses()[0])
	f.assertEndpointProblem(controlplanev1.HostNameConflictReason, "must reassign the Lease")
	f.deleteCluster()
	f.reconcile()
	f.assertDeleted(f.controlPlane)
	assert.Equal(t, lease.UID, f.hostLease().UID)
}

func TestIngress_RetriesFailedRead(t *testing.T) {
	t.Parallel()
	f := newFixture(t, withIngress).available()
	lease, live := f.hostLease(), f.reconciler.Live
	f.reconciler.Live = interceptor.NewClient(env.Client, interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
			if key.Name == lease.Name {
				return assert.AnError
			}
			return c.Get(ctx, key, into)
		},
	})
	reconcile := func() {
		_, _ = f.reconcileOnce() // A deletion first removes the workloads.
		_, err := f.reconcileOnce()
		require.ErrorIs(t, err, assert.AnError)
	}
	reconcile()
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	require.NoError(t, env.Client.Delete(t.Context(), get(f, f.names().Service(), &corev1.Service{})))
	reconcile()
	get(f, f.names().Service(), &corev1.Service{})

	f.deleteCluster()
	reconcile()
	f.reconciler.Live = live
	f.reconcile()
	f.assertDeleted(lease)
}

func TestIngress_ReleasesHostNamesWithoutDeployment(t *testing.T) {
	t.Parallel()
	f := newFixture(t, withIngress)
	f.reconcile()
	lease := f.hostLease()
	for _, kind := range []client.Object{&appsv1.Deployment{}, &networkingv1.Ingress{}} {
		require.NoError(t, env.Client.DeleteAllOf(t.Context(), kind, client.InNamespace(f.namespace)))
	}
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Ingress = controlplanev1.IngressSpec{} })
	f.reconcile()
	f.assertDeleted(lease)
}
