// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"bytes"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
)

// Canary returns a Deployment that tests the pod template of set with an empty volume and no clients. It detects
// missing images, invalid flags, and templates that cannot be scheduled on a node with access to volume.
func (e Etcd) Canary(set *appsv1.StatefulSet, volume *corev1.PersistentVolume) *appsv1.Deployment {
	template := withInitialCluster(set.Spec.Template, singleMemberCluster, "new")
	maps.Copy(template.Labels, e.Names.Selector(RoleEtcdCanary))
	// The canary may have to share a node with the member.
	template.Spec.Affinity = placement{RoleEtcdCanary, template.Labels}.affinity(template.Spec.Affinity)
	template.Spec.InitContainers = nil // The check-data container would reject the empty volume.
	for i := range template.Spec.Containers {
		template.Spec.Containers[i].Args = etcd.WithoutDataCheck(template.Spec.Containers[i].Args)
	}
	data := emptyDir(volumeData, corev1.StorageMediumDefault)
	data.EmptyDir.SizeLimit = new(resource.MustParse("1Gi")) // Policies may require a limit, and patches cannot set it.
	template.Spec.Volumes = append(template.Spec.Volumes, data)
	if volume != nil && volume.Spec.NodeAffinity != nil && volume.Spec.NodeAffinity.Required != nil {
		requireNodes(&template.Spec, volume.Spec.NodeAffinity.Required)
	}
	meta := e.Names.Meta(RoleEtcdCanary, e.Names.EtcdCanary())
	stored.Rollout.Set(&meta, stored.RolloutRecord{Template: stored.Rollout.Get(set).Template, Forced: e.ForceRollout})
	return &appsv1.Deployment{
		ObjectMeta: meta,
		Spec: appsv1.DeploymentSpec{
			Replicas:             new(int32(1)),
			RevisionHistoryLimit: new(int32(0)),
			Selector:             &metav1.LabelSelector{MatchLabels: e.Names.Selector(RoleEtcdCanary)},
			Strategy:             appsv1.DeploymentStrategy{Type: appsv1.RecreateDeploymentStrategyType},
			Template:             template,
		},
	}
}

// requireNodes intersects the pod's required node affinity with selector.
func requireNodes(pod *corev1.PodSpec, selector *corev1.NodeSelector) {
	if pod.Affinity == nil {
		pod.Affinity = &corev1.Affinity{}
	}
	if pod.Affinity.NodeAffinity == nil {
		pod.Affinity.NodeAffinity = &corev1.NodeAffinity{}
	}
	requested := pod.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	if requested == nil {
		requested = &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{}}}
	}
	both := &corev1.NodeSelector{}
	for _, own := range requested.NodeSelectorTerms {
		for _, term := range selector.NodeSelectorTerms {
			both.NodeSelectorTerms = append(both.NodeSelectorTerms, corev1.NodeSelectorTerm{
				MatchExpressions: slices.Concat(own.MatchExpressions, term.MatchExpressions),
				MatchFields:      slices.Concat(own.MatchFields, term.MatchFields),
			})
		}
	}
	pod.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution = both
}

// CanaryReady reports whether canary is ready with the pod template of set. canary may be nil.
func CanaryReady(canary *appsv1.Deployment, set *appsv1.StatefulSet) bool {
	return canary != nil && sameRendering(canary, set) && canary.Status.ObservedGeneration == canary.Generation &&
		canary.Status.UpdatedReplicas == 1 && canary.Status.ReadyReplicas == 1
}

func sameRendering(a, b metav1.Object) bool {
	return bytes.Equal(stored.Rollout.Get(a).Template, stored.Rollout.Get(b).Template)
}
