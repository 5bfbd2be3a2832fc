// SPDX-License-Identifier: Apache-2.0

package isolation_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/isolation"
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
