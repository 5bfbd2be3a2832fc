// SPDX-License-Identifier: Apache-2.0

package desired

import (
	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/patches"
)

// rollingUpdate returns a strategy that starts one additional pod and stops up to unavailable pods before it is ready.
func rollingUpdate(unavailable int32) appsv1.DeploymentStrategy {
	return appsv1.DeploymentStrategy{
		Type: appsv1.RollingUpdateDeploymentStrategyType,
		RollingUpdate: &appsv1.RollingUpdateDeployment{
			MaxSurge: new(intstr.FromInt32(1)), MaxUnavailable: new(intstr.FromInt32(unavailable)),
		},
	}
}

// ApplyRolloutSettings copies the rollout settings of patched to the k0s Deployment. If each of several replicas needs
// its own node, there may be no node for an additional pod, so the default strategy then stops one pod first.
func ApplyRolloutSettings(deployment, patched *appsv1.Deployment) {
	patches.CopyRolloutSettings(deployment, patched)
	if spec := &deployment.Spec; equality.Semantic.DeepEqual(spec.Strategy, rollingUpdate(0)) && *spec.Replicas > 1 &&
		repelsOwnPods(spec.Template) {
		spec.Strategy = rollingUpdate(1)
	}
}
