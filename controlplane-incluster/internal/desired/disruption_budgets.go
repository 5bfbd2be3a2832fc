// SPDX-License-Identifier: Apache-2.0

package desired

import (
	appsv1 "k8s.io/api/apps/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// quorumLabel is on etcd pods and in the selector of their budget, but not in the selectors of the StatefulSets.
// Admission policies match these selectors, and reject a workload that has no more replicas than minAvailable.
const quorumLabel = "k0smotron.io/quorum"

// K0sDisruptionBudget returns a budget that allows evicting one healthy k0s pod at a time. With a single pod the budget
// has no effect and is harmless.
func K0sDisruptionBudget(names Names) *policyv1.PodDisruptionBudget {
	budget := disruptionBudget(names, RoleControlPlane, names.Deployment())
	budget.Spec.MaxUnavailable = new(intstr.FromInt32(1))
	return budget
}

// EtcdDisruptionBudget returns a budget that keeps minAvailable of the named etcd pods ready.
//
// It cannot use maxUnavailable or a percentage. Kubernetes derives their total from the controllers of the pods that
// exist, and each member has its own StatefulSet, so a member without a pod would not count as unavailable.
func EtcdDisruptionBudget(names Names, pods []string, minAvailable int) *policyv1.PodDisruptionBudget {
	budget := disruptionBudget(names, RoleEtcd, names.Etcd())
	budget.Spec.MinAvailable = new(intstr.FromInt32(int32(minAvailable))) //nolint:gosec // A number of members is small.
	budget.Spec.Selector.MatchLabels[quorumLabel] = string(RoleEtcd)
	budget.Spec.Selector.MatchExpressions = []metav1.LabelSelectorRequirement{
		{Key: appsv1.StatefulSetPodNameLabel, Operator: metav1.LabelSelectorOpIn, Values: pods},
	}
	return budget
}

// disruptionBudget allows evicting an unhealthy pod, which could otherwise block a drain permanently.
func disruptionBudget(names Names, role Role, name string) *policyv1.PodDisruptionBudget {
	return &policyv1.PodDisruptionBudget{
		ObjectMeta: names.Meta(role, name),
		Spec: policyv1.PodDisruptionBudgetSpec{
			Selector:                   &metav1.LabelSelector{MatchLabels: names.Selector(role)},
			UnhealthyPodEvictionPolicy: new(policyv1.AlwaysAllow),
		},
	}
}
