// SPDX-License-Identifier: Apache-2.0

package isolation_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/isolation"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/contract"
)

func TestNetworkPolicies_SelectEachOwnPodOnce(t *testing.T) {
	t.Parallel()
	names := desired.Names{Namespace: "zoo", Cluster: "tiger"}
	spec := controlplanev1.IsolationSpec{Mode: controlplanev1.IsolationStrict}
	count := func(pod labels.Set) (matches int) {
		for _, policy := range isolation.NetworkPolicies(names, spec, &corev1.Service{}, desired.Provider{}) {
			selector, err := metav1.LabelSelectorAsSelector(&policy.Spec.PodSelector)
			require.NoError(t, err)
			if selector.Matches(pod) {
				matches++
			}
		}
		return matches
	}
	for _, role := range []desired.Role{
		desired.RoleControlPlane, desired.RoleEtcd, desired.RoleEtcdCanary, desired.RoleBackup, desired.RoleRestore,
	} {
		assert.Equal(t, 1, count(names.Selector(role)), role)
		assert.Zero(t, count(desired.Names{Cluster: "other"}.Selector(role)), role)
	}
	assert.Zero(t, count(contract.ClusterLabels(names.Cluster)), "the pod of a virtual machine")
}

func TestSteps_OpenOnlyPortNumbersInUse(t *testing.T) {
	t.Parallel()
	pod := func(api int32) corev1.PodSpec {
		return corev1.PodSpec{Containers: []corev1.Container{
			{Ports: []corev1.ContainerPort{{Name: desired.PortAPI, ContainerPort: api}, {Name: "health", ContainerPort: 1}}},
			{Ports: []corev1.ContainerPort{{Name: desired.PortKonnectivity, ContainerPort: 9446}}},
			{Name: "injected", Ports: []corev1.ContainerPort{{Name: desired.PortAPI, ContainerPort: 2}}},
		}}
	}
	s := &state.State{ControlPlane: &controlplanev1.K0smotronControlPlane{}, Cluster: &state.Cluster{Name: "tiger"}}
	public := func(next *appsv1.Deployment) (ports []string) {
		policy := isolation.Steps(s, next)[0].Actions[0].(plan.Apply).Object.(*networkingv1.NetworkPolicy)
		for _, rule := range policy.Spec.Ingress {
			require.Positive(t, len(rule.From)+len(rule.Ports), "the rule allows everything")
			for _, port := range rule.Ports {
				ports = append(ports, port.Port.String())
			}
		}
		return ports
	}
	assert.Empty(t, public(nil))
	next := &appsv1.Deployment{}
	next.Spec.Template.Spec, s.K0s.Pods = pod(7443), []corev1.Pod{{Spec: pod(6443)}}
	assert.Equal(t, []string{"6443", "7443", "9446"}, public(next))
	s.K0s.Pods[0].Spec = pod(7443)
	assert.Equal(t, []string{"7443", "9446"}, public(next))
}
