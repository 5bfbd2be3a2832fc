// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
)

const (
	// singleNodeLabel marks the k0s pods that mount a ReadWriteOnce claim.
	singleNodeLabel = "k0smotron.io/single-node"
	// evictableVolumesAnnotation lists the emptyDirs that do not prevent cluster-autoscaler from removing a Node.
	evictableVolumesAnnotation = "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes"
)

// NeedsSingleNode reports whether one of the claims of the k0s pods can be attached to only one Node. It returns an error
// if a claim would prevent rollouts or the given number of replicas. A claim that does not exist is nil.
func NeedsSingleNode(claims map[string]*corev1.PersistentVolumeClaim, replicas int32) (bool, error) {
	single := false
	for _, name := range slices.Sorted(maps.Keys(claims)) {
		claim := claims[name]
		if claim == nil {
			single = single || replicas <= 1 // This placement works with every access mode.
			continue
		}
		switch modes := slices.Concat(claim.Spec.AccessModes, claim.Status.AccessModes); {
		// The status lists every mode of the volume. A disk that also supports ReadOnlyMany still has only one writer.
		case slices.Contains(modes, corev1.ReadWriteMany), slices.Contains(claim.Spec.AccessModes, corev1.ReadOnlyMany):
		case slices.Contains(modes, corev1.ReadWriteOncePod):
			return false, fmt.Errorf("the k0s pods mount PersistentVolumeClaim %s, which is ReadWriteOncePod, but a "+
				"rollout runs two pods; use a ReadWriteOnce or ReadWriteMany claim in spec.mounts, spec.manifests and "+
				"spec.patches", name)
		case replicas > 1:
			return false, fmt.Errorf("spec.replicas is %d, but the k0s pods mount PersistentVolumeClaim %s, which is "+
				"ReadWriteOnce; use a ReadWriteMany claim or one replica", replicas, name)
		default:
			single = true
		}
	}
	return single, nil
}

// SingleNode reports whether all pods of the revision run on the same Node. r may be nil.
func (r *Revision) SingleNode() bool { return r != nil && r.Template.Labels[singleNodeLabel] != "" }

// Replicated returns [K0s.Replicated] for the revision. r may be nil.
func (r *Revision) Replicated() bool { return r != nil && stored.Inputs.Get(&r.Template).Replicated }

// withNodeSettings adapts the patched pod template to ReadWriteOnce claims and to cluster-autoscaler.
func (k K0s) withNodeSettings(revision *Revision) *Revision {
	revision.Template = *revision.Template.DeepCopy() // It shares maps with the spec.
	if k.SingleNode {
		k.requireSameNode(&revision.Template)
	} else if k.Replicated {
		allowNodeRemoval(&revision.Template)
	}
	inputs := stored.Inputs.Get(&revision.Template)
	inputs.Replicated = k.Replicated
	stored.Inputs.Set(&revision.Template, inputs)
	return revision
}

// requireSameNode starts a new pod next to the old one, which keeps the volume attached until the new pod is ready.
// If no such pod exists, the scheduler accepts any Node.
func (k K0s) requireSameNode(template *corev1.PodTemplateSpec) {
	selector := k.Names.Selector(RoleControlPlane)
	selector[singleNodeLabel], template.Labels[singleNodeLabel] = "true", "true"
	affinity := cmp.Or(template.Spec.Affinity, &corev1.Affinity{})
	affinity.PodAffinity = cmp.Or(affinity.PodAffinity, &corev1.PodAffinity{})
	required := &affinity.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	term := corev1.PodAffinityTerm{
		TopologyKey: corev1.LabelHostname, LabelSelector: &metav1.LabelSelector{MatchLabels: selector},
	}
	if len(*required) == 0 {
		*required = append(*required, term)
	} else { // The scheduler looks for one pod that matches all required terms, and would never place the first pod.
		preferred := &affinity.PodAffinity.PreferredDuringSchedulingIgnoredDuringExecution
		*preferred = append(*preferred, corev1.WeightedPodAffinityTerm{Weight: 100, PodAffinityTerm: term})
	}
	template.Spec.Affinity = affinity
	// A mandatory spread, or a rule for one pod per Node, would exclude that Node.
	template.Spec.TopologySpreadConstraints = nil
	if anti := affinity.PodAntiAffinity; anti != nil {
		terms := &anti.RequiredDuringSchedulingIgnoredDuringExecution
		*terms = slices.DeleteFunc(*terms, k.selectsOnlyOwnPods)
	}
}

// selectsOnlyOwnPods reports whether a term is limited to the k0s pods of this control plane.
func (k K0s) selectsOnlyOwnPods(term corev1.PodAffinityTerm) bool {
	return term.LabelSelector != nil && term.NamespaceSelector == nil && len(term.Namespaces) == 0 &&
		labels.SelectorFromSet(k.Names.Selector(RoleControlPlane)).Matches(labels.Set(term.LabelSelector.MatchLabels))
}

func allowNodeRemoval(template *corev1.PodTemplateSpec) {
	var volumes []string
	for _, volume := range template.Spec.Volumes {
		if volume.EmptyDir != nil {
			volumes = append(volumes, volume.Name)
		}
	}
	defaults := labels.Set{evictableVolumesAnnotation: strings.Join(volumes, ",")}
	template.Annotations = labels.Merge(defaults, template.Annotations)
}
