// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
)

func TestNodes_ReadsZonesFromPodsAndNodes(t *testing.T) {
	t.Parallel()
	f, _ := threeMembers(t)
	zone := labels.Set{corev1.LabelTopologyZone: "a"}
	for i := range 3 {
		pod := get(f, f.names().EtcdMember(i), &corev1.Pod{})
		if i == 0 {
			env.Change(t, pod, func() { maps.Copy(pod.Labels, zone) })
		}
		binding := &corev1.Binding{Target: corev1.ObjectReference{Name: fmt.Sprint(f.namespace, "-", i)}}
		binding.Name = pod.Name
		require.NoError(t, env.Client.SubResource("binding").Create(t.Context(), pod, binding))
	}
	env.Create(t, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: f.namespace + "-1", Labels: zone}})
	f.reconcile()
	healthy := f.condition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionTrue)
	assert.Contains(t, healthy.Message, `Zone "a" runs 2 of 3`)
}

func TestNodes_ReadsAccessModeOfClaim(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	claim := newClaim(f.names(), "audit")
	claim.Labels = nil
	env.Create(t, claim)
	f.change(func(c *controlplanev1.K0smotronControlPlane) {
		require.NoError(t, json.Unmarshal(
			[]byte(`{"replicas": 3, "mounts": [{"path": "/audit", "persistentVolumeClaim": {"claimName": "audit"}}]}`), &c.Spec))
	})
	f.reconcile()
	applied := f.condition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse)
	assert.Contains(t, applied.Message, "audit, which is ReadWriteOnce")
}
