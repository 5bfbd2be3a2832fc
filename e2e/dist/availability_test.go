// SPDX-License-Identifier: Apache-2.0

package dist_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/k0smotron/k0smotron/e2e/dist"
)

func TestManagers_TolerateRolloutsAndDrains(t *testing.T) {
	t.Parallel()
	for _, provider := range dist.Providers() {
		manifests := render(t, repository, provider)
		convert := runtime.DefaultUnstructuredConverter.FromUnstructured
		budget := &policyv1.PodDisruptionBudget{}
		require.NoError(t, convert(find(t, manifests.Objects, "PodDisruptionBudget").Object, budget))
		assert.Equal(t, 1, budget.Spec.MaxUnavailable.IntValue())
		extension, err := dist.Parse(manifests.InPlace)
		require.NoError(t, err)
		for i, object := range slices.Concat(manifests.Objects, extension) {
			if object.GetKind() != "Deployment" {
				continue
			}
			deployment := &appsv1.Deployment{}
			require.NoError(t, convert(object.Object, deployment))
			template := deployment.Spec.Template
			assert.Equal(t, i < len(manifests.Objects),
				labels.SelectorFromSet(budget.Spec.Selector.MatchLabels).Matches(labels.Set(template.Labels)),
				"the budget must count only the manager's pods")
			delay := template.Spec.Containers[0].Lifecycle.PreStop.Sleep.Seconds
			assert.Positive(t, delay)
			assert.Greater(t, *template.Spec.TerminationGracePeriodSeconds, delay+10, "requests need time to finish")
			assert.False(t, slices.ContainsFunc(template.Spec.Volumes, func(v corev1.Volume) bool { return v.EmptyDir != nil }),
				"local data blocks kubectl drain")
		}
	}
}
