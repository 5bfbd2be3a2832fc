// SPDX-License-Identifier: Apache-2.0

package loadbalancer

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
)

func pool() []netip.Addr {
	return []netip.Addr{netip.MustParseAddr("10.211.0.200"), netip.MustParseAddr("10.211.0.201")}
}

func service(name string, addresses ...string) corev1.Service {
	s := corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: "default", UID: types.UID(name)},
		Spec:       corev1.ServiceSpec{Type: corev1.ServiceTypeLoadBalancer},
	}
	for _, address := range addresses {
		s.Status.LoadBalancer.Ingress = append(s.Status.LoadBalancer.Ingress, corev1.LoadBalancerIngress{IP: address})
	}
	return s
}

func TestAllocate(t *testing.T) {
	t.Parallel()
	tests := map[string]struct {
		others    []corev1.Service
		requested string
		want      string
		err       string
	}{
		"LowestAddress":    {want: "10.211.0.200"},
		"SkipsUsedAddress": {others: []corev1.Service{service("a", "10.211.0.200")}, want: "10.211.0.201"},
		"FillsGap":         {others: []corev1.Service{service("a", "10.211.0.201")}, want: "10.211.0.200"},
		"ReusesOwnAddress": {others: []corev1.Service{service("subject", "10.211.0.200")}, want: "10.211.0.200"},
		"IgnoresHostname":  {others: []corev1.Service{service("a", "example.org")}, want: "10.211.0.200"},
		"RequestedAddress": {requested: "10.211.0.201", want: "10.211.0.201"},
		"RequestedAddressInUse": {
			others:    []corev1.Service{service("a", "10.211.0.201")},
			requested: "10.211.0.201",
			err:       "default/a",
		},
		"RequestedAddressOutsidePool": {requested: "1.2.3.4", err: "10.211.0.200-10.211.0.201"},
		"RequestedAddressInvalid":     {requested: "x", err: "loadBalancerIP"},
		"PoolExhausted": {
			others: []corev1.Service{service("a", "10.211.0.200"), service("b", "10.211.0.201")}, err: "all 2 addresses",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			subject := service("subject")
			subject.Spec.LoadBalancerIP = test.requested
			got, err := Allocate(pool(), test.others, &subject)
			if test.err != "" {
				require.ErrorContains(t, err, test.err)
				return
			}
			require.NoError(t, err)
			assert.Equal(t, test.want, got.String())
		})
	}
}

func TestReconcile(t *testing.T) {
	t.Parallel()
	class := "other-class"
	foreign := service("foreign")
	foreign.Spec.LoadBalancerClass = &class
	clusterIP := service("cluster-ip", "10.211.0.201")
	clusterIP.Spec.Type = corev1.ServiceTypeClusterIP
	assigned := service("assigned", "10.211.0.200")
	tests := map[string]struct {
		service corev1.Service
		want    []netip.Addr
	}{
		"AssignsAddress":        {service("new"), []netip.Addr{pool()[1]}},
		"KeepsAddress":          {assigned, []netip.Addr{pool()[0]}},
		"ReleasesAddress":       {clusterIP, nil},
		"IgnoresOtherClass":     {foreign, nil},
		"IgnoresDeletedService": {service("deleted"), nil},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			objects := []client.Object{assigned.DeepCopy()}
			if test.service.Name != "deleted" && test.service.Name != assigned.Name {
				objects = append(objects, test.service.DeepCopy())
			}
			c := fake.NewClientBuilder().WithObjects(objects...).WithStatusSubresource(&corev1.Service{}).Build()
			r := &Reconciler{Client: c, APIReader: c, Pool: pool()}
			key := client.ObjectKeyFromObject(&test.service)
			_, err := r.Reconcile(t.Context(), ctrl.Request{NamespacedName: key})
			require.NoError(t, err)
			got := &corev1.Service{}
			require.NoError(t, client.IgnoreNotFound(c.Get(t.Context(), key, got)))
			assert.Equal(t, test.want, Assigned(got))
		})
	}
}
