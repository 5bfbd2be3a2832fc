// SPDX-License-Identifier: Apache-2.0

package patches

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
)

// Workload applies the patches for pods. The result contains only the fields that can be patched: labels, annotations,
// the pod template and, for k0s, the rollout settings. The provider's own containers and labels cannot be removed.
func (p *Patcher) Workload(pods Pods, spec appsv1.DeploymentSpec) (*appsv1.Deployment, error) {
	if err := p.checkTotalSize(); err != nil {
		return nil, err
	}
	workload, original := &appsv1.Deployment{Spec: spec}, spec.Template
	// JSON patches can only add keys to maps that exist.
	workload.Labels, workload.Annotations = map[string]string{placeholderKey: ""}, map[string]string{placeholderKey: ""}
	for i, patch := range p.patches {
		if !targetsPods(patch.Target, pods) {
			continue
		}
		if err := p.patchWorkload(i, pods, workload); err != nil {
			return nil, patchError(i, patch, err)
		}
	}
	delete(workload.Labels, placeholderKey)
	delete(workload.Annotations, placeholderKey)
	if workload.Spec.Strategy.Type == appsv1.RecreateDeploymentStrategyType {
		workload.Spec.Strategy.RollingUpdate = nil
	}
	template := &workload.Spec.Template
	template.Labels = labels.Merge(template.Labels, providerLabels(original.Labels))
	return workload, errors.Join(checkContainers(original.Spec, template.Spec), checkMounts(original.Spec, template.Spec),
		CheckReservedKeys("spec.patches", workload.Labels, workload.Annotations))
}

// patchWorkload accepts both kinds for all pods, because k0sproject's k0smotron runs k0s in a StatefulSet.
func (p *Patcher) patchWorkload(index int, pods Pods, workload *appsv1.Deployment) error {
	patch := p.patches[index]
	content, err := patchContent(patch)
	if err == nil {
		content, err = p.translateContainers(index, pods, workload.Spec.Template.Spec, content)
	}
	if err != nil {
		return err
	}
	if patch.Target.Kind == controlplanev1.PatchDeployment {
		return patchDeployment(patch, content, workload)
	}
	asSet := func() appsv1.StatefulSet {
		return appsv1.StatefulSet{
			ObjectMeta: workload.ObjectMeta,
			Spec:       appsv1.StatefulSetSpec{Template: workload.Spec.Template},
		}
	}
	set, err := applyPatch(patch.Patch.Type, content, asSet())
	workload.Labels, workload.Annotations, workload.Spec.Template = set.Labels, set.Annotations, set.Spec.Template
	if set.TypeMeta = (metav1.TypeMeta{}); !equality.Semantic.DeepEqual(set, asSet()) {
		p.warn(index, "has no effect outside spec.template, labels and annotations of the StatefulSet; use spec.replicas, "+
			"spec.storage.etcd, or a patch for spec.strategy of the Deployment")
	}
	return err
}

func patchDeployment(patch controlplanev1.Patch, content []byte, workload *appsv1.Deployment) error {
	patched, err := applyPatch(patch.Patch.Type, content, *workload)
	if err != nil {
		return err
	}
	workload.Labels, workload.Annotations = patched.Labels, patched.Annotations
	workload.Spec.Template = patched.Spec.Template
	if patch.Target.Component != controlplanev1.PatchComponentEtcd {
		CopyRolloutSettings(workload, &patched)
	}
	patched.TypeMeta, patched.Name = metav1.TypeMeta{}, "" // Patches for Kustomize identify their target.
	if !equality.Semantic.DeepEqual(&patched, workload) {
		return errors.New("only labels, annotations, spec.template and, for k0s, spec.strategy, spec.minReadySeconds and " +
			"spec.progressDeadlineSeconds can be patched; remove the other fields, and use spec.replicas to scale")
	}
	return nil
}

// CopyRolloutSettings copies the rollout settings that can be patched.
func CopyRolloutSettings(to, from *appsv1.Deployment) {
	to.Spec.Strategy, to.Spec.MinReadySeconds = *from.Spec.Strategy.DeepCopy(), from.Spec.MinReadySeconds
	to.Spec.ProgressDeadlineSeconds = from.Spec.ProgressDeadlineSeconds
}

// ApplyMetadata adds the labels and annotations of patched, which may be nil, to a workload.
func ApplyMetadata(workload *metav1.ObjectMeta, patched *appsv1.Deployment) {
	if patched != nil {
		workload.Labels = labels.Merge(patched.Labels, workload.Labels)
		workload.Annotations = labels.Merge(patched.Annotations, workload.Annotations)
	}
}

const (
	// reservedDomain is the domain of the labels and annotations in which the provider records its state.
	reservedDomain = "k0smotron.io/"
	placeholderKey = reservedDomain + "placeholder"
)

// CheckReservedKeys returns an error if the labels or annotations in a field use the provider's domain.
func CheckReservedKeys(field string, metadata ...map[string]string) error {
	for _, entries := range metadata {
		for _, key := range slices.Sorted(maps.Keys(entries)) {
			if strings.Contains(key, reservedDomain) {
				return fmt.Errorf("%s must not set %s, because the provider manages that prefix; use another key", field, key)
			}
		}
	}
	return nil
}

// providerLabels returns the labels on which the provider's selectors and caches depend.
func providerLabels(all map[string]string) map[string]string {
	own := maps.Clone(all)
	maps.DeleteFunc(own, func(key, _ string) bool {
		return !strings.Contains(key, reservedDomain) && !strings.Contains(key, "cluster.x-k8s.io/")
	})
	return own
}
