// SPDX-License-Identifier: Apache-2.0

package jobs

import (
	"cmp"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// podLike returns the pod-level settings of a serving pod, including patched ones, without containers.
func podLike(serving corev1.PodTemplateSpec, role desired.Role) *corev1.PodSpec {
	pod := serving.Spec.DeepCopy()
	pod.InitContainers, pod.Containers, pod.Resources, pod.ReadinessGates = nil, nil, nil, nil
	pod.Affinity = cmp.Or(desired.AffinityFor(role, serving), &corev1.Affinity{})
	pod.SecurityContext, pod.TopologySpreadConstraints = cmp.Or(pod.SecurityContext, &corev1.PodSecurityContext{}), nil
	return pod
}

// podLikeEtcd is placed like an etcd member, because a restore pod determines where the member's volume is created. It
// resolves the name of a bucket like a backup pod.
func (b Builder) podLikeEtcd(role desired.Role) *corev1.PodSpec {
	pod, k0s := podLike(b.Etcd, role), b.K0s.Spec.DeepCopy()
	pod.DNSPolicy, pod.DNSConfig, pod.HostAliases = k0s.DNSPolicy, k0s.DNSConfig, k0s.HostAliases
	if len(b.Settings.NodeSelector) == 0 {
		return pod
	}
	term := corev1.PreferredSchedulingTerm{Weight: 100}
	for _, key := range slices.Sorted(maps.Keys(b.Settings.NodeSelector)) {
		term.Preference.MatchExpressions = append(term.Preference.MatchExpressions, corev1.NodeSelectorRequirement{
			Key: key, Operator: corev1.NodeSelectorOpIn, Values: []string{b.Settings.NodeSelector[key]},
		})
	}
	pod.Affinity.NodeAffinity = cmp.Or(pod.Affinity.NodeAffinity, &corev1.NodeAffinity{})
	preferred := &pod.Affinity.NodeAffinity.PreferredDuringSchedulingIgnoredDuringExecution
	*preferred = append(*preferred, term)
	return pod
}

// placeBackup selects the nodes of a backup pod. A claim that it shares with k0s may be attachable to only one node.
func (b Builder) placeBackup(pod *corev1.PodSpec, k0sOnOneNode bool) {
	pod.Affinity.PodAffinity = cmp.Or(pod.Affinity.PodAffinity, &corev1.PodAffinity{})
	required := &pod.Affinity.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	// An inherited affinity to the k0s pods cannot be satisfied while they are stopped.
	*required = slices.DeleteFunc(*required, func(term corev1.PodAffinityTerm) bool {
		return term.LabelSelector != nil &&
			term.LabelSelector.MatchLabels[contract.RoleLabel] == string(desired.RoleControlPlane)
	})
	sharesClaim := slices.ContainsFunc(pod.Volumes, func(v corev1.Volume) bool { return v.PersistentVolumeClaim != nil })
	switch {
	case sharesClaim && k0sOnOneNode:
		*required = append(*required, corev1.PodAffinityTerm{
			TopologyKey:   corev1.LabelHostname,
			LabelSelector: &metav1.LabelSelector{MatchLabels: b.Names.Selector(desired.RoleControlPlane)},
		})
	case len(b.Settings.NodeSelector) > 0:
		pod.NodeSelector, pod.Affinity.NodeAffinity = b.Settings.NodeSelector, nil
	}
}

// isolateClaims replaces the PVCs that k0s can write to with emptyDir volumes, so that it cannot overwrite files of the
// serving pods, such as audit logs. Unused PVCs are replaced too, and all others become read-only.
func isolateClaims(pod *corev1.PodSpec) {
	used, written := map[string]bool{}, map[string]bool{}
	for _, container := range pod.InitContainers {
		for _, mount := range container.VolumeMounts {
			used[mount.Name] = true
			written[mount.Name] = written[mount.Name] || container.Name == desired.ContainerK0s && !mount.ReadOnly
		}
	}
	for i := range pod.Volumes {
		switch volume := &pod.Volumes[i]; {
		case volume.PersistentVolumeClaim == nil:
		case written[volume.Name] || !used[volume.Name]:
			*volume = steps.EmptyDir(volume.Name)
		default:
			volume.PersistentVolumeClaim.ReadOnly = true // Otherwise the kubelet applies this pod's fsGroup to the files.
		}
	}
}
