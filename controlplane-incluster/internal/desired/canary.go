// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"maps"
	"slices"
	"strconv"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/shared/contract"
)

// anewAnnotation keeps [Etcd.Anew] of what is tried.
const anewAnnotation = "k0smotron.io/force-rollout"

// Canary starts the template of a StatefulSet beside the etcd that works, on an empty volume and without clients. A template
// that cannot be scheduled where the volume of etcd is, has no image or refuses its flags is found out there.
func (e Etcd) Canary(set *appsv1.StatefulSet, volume *corev1.PersistentVolume) *appsv1.Deployment {
	template := beginning(set.Spec.Template, itself, "new")
	maps.Copy(template.Labels, e.Names.Selector(RoleEtcdCanary))
	template.Spec.InitContainers = nil // The guard would refuse the empty volume.
	template.Spec.Volumes = append(template.Spec.Volumes, emptyDir(volumeData, corev1.StorageMediumDefault))
	if volume != nil && volume.Spec.NodeAffinity != nil && volume.Spec.NodeAffinity.Required != nil {
		runWhere(&template.Spec, volume.Spec.NodeAffinity.Required)
	}
	meta := e.Names.meta(RoleEtcdCanary, e.Names.EtcdCanary())
	meta.Annotations = map[string]string{
		contract.RenderingAnnotation: set.Annotations[contract.RenderingAnnotation],
		anewAnnotation:               strconv.FormatBool(e.ForceRollout),
	}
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

// runWhere keeps a pod on the nodes that fit one of the terms, besides what it asks for itself.
func runWhere(pod *corev1.PodSpec, where *corev1.NodeSelector) {
	if pod.Affinity == nil {
		pod.Affinity = &corev1.Affinity{}
	}
	if pod.Affinity.NodeAffinity == nil {
		pod.Affinity.NodeAffinity = &corev1.NodeAffinity{}
	}
	asked := pod.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	if asked == nil {
		asked = &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{}}}
	}
	both := &corev1.NodeSelector{}
	for _, own := range asked.NodeSelectorTerms {
		for _, term := range where.NodeSelectorTerms {
			both.NodeSelectorTerms = append(both.NodeSelectorTerms, corev1.NodeSelectorTerm{
				MatchExpressions: slices.Concat(own.MatchExpressions, term.MatchExpressions),
				MatchFields:      slices.Concat(own.MatchFields, term.MatchFields),
			})
		}
	}
	pod.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution = both
}

// TriesAnew tells whether a canary was made because the user asked for a rollout, which is over for k0s by the time that the
// canary is ready.
func CanaryForcesRollout(canary *appsv1.Deployment) bool {
	return canary.Annotations[anewAnnotation] == "true"
}

// Proven tells whether a canary is ready with the template of a StatefulSet.
func CanaryReady(canary *appsv1.Deployment, set *appsv1.StatefulSet) bool {
	return canary != nil && sameRendering(canary, set) && canary.Status.ObservedGeneration == canary.Generation &&
		canary.Status.UpdatedReplicas == 1 && canary.Status.ReadyReplicas == 1
}

func sameRendering(a, b metav1.Object) bool {
	return a.GetAnnotations()[contract.RenderingAnnotation] == b.GetAnnotations()[contract.RenderingAnnotation]
}
