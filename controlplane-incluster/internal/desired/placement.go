// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/k0smotron/k0smotron/shared/contract"
)

// placement adapts the scheduling rules that the k0s and etcd pods share to the pods of one role. Applied literally, a
// rule for one pod per node would also separate k0s from etcd, and leave no node for canary and backup pods.
type placement struct {
	role Role
	// labels are the labels of the pod.
	labels map[string]string
}

// selects reports whether selector matches this control plane's pods of a role.
func (p placement) selects(selector *metav1.LabelSelector, role Role) bool {
	parsed, err := metav1.LabelSelectorAsSelector(selector)
	return err == nil && parsed.Matches(labels.Merge(p.labels, labels.Set{contract.RoleLabel: string(role)}))
}

// scope restricts a selector that matches the pod itself to the pod's role. It returns false if the rule is meant for
// another role. Selectors for unrelated pods, and the empty selector, are returned unchanged.
func (p placement) scope(selector *metav1.LabelSelector) (*metav1.LabelSelector, bool) {
	if !p.selects(selector, p.role) {
		return selector, !p.selects(selector, RoleControlPlane) && !p.selects(selector, RoleEtcd)
	}
	scoped := selector.DeepCopy()
	if len(scoped.MatchLabels)+len(scoped.MatchExpressions) > 0 {
		scoped.MatchLabels = labels.Merge(scoped.MatchLabels, labels.Set{contract.RoleLabel: string(p.role)})
	}
	return scoped, true
}

// scopeTerm updates an anti-affinity term and reports whether it applies. A term with mismatchLabelKeys keeps other
// tenants away, and applies to all roles.
func (p placement) scopeTerm(term *corev1.PodAffinityTerm) (applies bool) {
	if len(term.MismatchLabelKeys) > 0 || slices.Contains(term.MatchLabelKeys, contract.RoleLabel) {
		return true
	}
	term.LabelSelector, applies = p.scope(term.LabelSelector)
	return applies
}

func (p placement) affinity(shared *corev1.Affinity) *corev1.Affinity {
	affinity := shared.DeepCopy()
	if affinity == nil || affinity.PodAntiAffinity == nil {
		return affinity
	}
	var required []corev1.PodAffinityTerm
	for _, term := range affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution {
		if p.scopeTerm(&term) {
			required = append(required, term)
		}
	}
	var preferred []corev1.WeightedPodAffinityTerm
	for _, term := range affinity.PodAntiAffinity.PreferredDuringSchedulingIgnoredDuringExecution {
		if p.scopeTerm(&term.PodAffinityTerm) {
			preferred = append(preferred, term)
		}
	}
	affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution = required
	affinity.PodAntiAffinity.PreferredDuringSchedulingIgnoredDuringExecution = preferred
	return affinity
}

// spread returns the constraints that apply to the role, or a best-effort spread across nodes and zones if none does.
func (p placement) spread(names Names, shared []corev1.TopologySpreadConstraint) []corev1.TopologySpreadConstraint {
	own := &metav1.LabelSelector{MatchLabels: names.Selector(p.role)}
	var constraints []corev1.TopologySpreadConstraint
	for _, constraint := range shared {
		applies := true
		switch selector := constraint.LabelSelector; {
		case selector == nil || selector.MatchLabels["app"] == "k0smotron" && p.labels["app"] != "k0smotron":
			constraint.LabelSelector = own // Only the pods of k0sproject's k0smotron have that label.
		case !slices.Contains(constraint.MatchLabelKeys, contract.RoleLabel):
			constraint.LabelSelector, applies = p.scope(selector)
		}
		if applies {
			constraints = append(constraints, constraint)
		}
	}
	if len(constraints) > 0 {
		return constraints
	}
	return []corev1.TopologySpreadConstraint{
		{MaxSkew: 1, TopologyKey: corev1.LabelHostname, WhenUnsatisfiable: corev1.ScheduleAnyway, LabelSelector: own},
		{MaxSkew: 1, TopologyKey: corev1.LabelTopologyZone, WhenUnsatisfiable: corev1.ScheduleAnyway, LabelSelector: own},
	}
}

// repelsOwnPods reports whether a required anti-affinity keeps a new k0s pod away from the pods that it replaces.
func repelsOwnPods(template corev1.PodTemplateSpec) bool {
	affinity := template.Spec.Affinity
	return affinity != nil && affinity.PodAntiAffinity != nil && slices.ContainsFunc(
		affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution,
		func(term corev1.PodAffinityTerm) bool {
			return len(term.MismatchLabelKeys) == 0 && !slices.Contains(term.MatchLabelKeys, "pod-template-hash") &&
				placement{labels: template.Labels}.selects(term.LabelSelector, RoleControlPlane)
		},
	)
}
