// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	jsonpatch "github.com/evanphx/json-patch/v5"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/limits"
)

// maxPatchSize limits the decoded size of a patch, of the values that it copies and of its result, in bytes.
const maxPatchSize = 512 << 10

// CheckPatches applies the user's patches to every object that they can change. It returns a warning for each part that
// has no effect, and an error for a patch that cannot be applied.
func CheckPatches(names Names, settings controlplanev1.ControlPlaneSettings) ([]string, error) {
	p := &patcher{patches: settings.Patches}
	for i, patch := range p.patches {
		if target := patch.Target; !targetsPods(target, RoleControlPlane) && !targetsPods(target, RoleEtcd) &&
			!targetsService(target) {
			p.warn(i, "has no effect: no %s with component %q can be patched; remove the patch", target.Kind, target.Component)
		}
	}
	settings.Patches = nil
	k0s := K0s{Names: names, Settings: settings, External: ExternalEtcd{Endpoints: settings.Storage.External.Endpoints}}
	etcd := Etcd{Names: names, Settings: settings.Storage.Etcd, Pods: settings.PodSettings}
	if _, err := p.template(RoleControlPlane, k0s.template(Provider{}, k0sconfig.Config{})); err != nil {
		return nil, err
	}
	if _, err := p.template(RoleEtcd, etcd.template(Provider{}, 0)); err != nil {
		return nil, err
	}
	_, err := p.service(Service(names, settings, Endpoint{}, nil))
	return p.warnings, err
}

// patcher applies spec.patches in order and collects warnings.
type patcher struct {
	patches  []controlplanev1.Patch
	warnings []string
}

func (p *patcher) warn(index int, format string, args ...any) {
	warning := fmt.Sprintf("spec.patches[%d] ", index) + fmt.Sprintf(format, args...)
	if !slices.Contains(p.warnings, warning) {
		p.warnings = append(p.warnings, warning)
	}
}

// template patches the pod template of a role. The provider's own containers and labels cannot be removed.
func (p *patcher) template(role Role, original corev1.PodTemplateSpec) (corev1.PodTemplateSpec, error) {
	template := original
	for i, patch := range p.patches {
		if !targetsPods(patch.Target, role) {
			continue
		}
		var err error
		if template, err = p.workload(i, role, template); err != nil {
			return original, patchError(i, patch, err)
		}
	}
	if err := errors.Join(
		checkContainers(original.Spec, template.Spec),
		checkMounts(original.Spec, template.Spec),
	); err != nil {
		return original, err
	}
	if template.Labels == nil {
		template.Labels = map[string]string{}
	}
	maps.Copy(template.Labels, original.Labels)
	return template, nil
}

// workload applies one patch to a workload of the patch's kind and returns the workload's pod template. Both kinds are
// accepted for both roles because k0sproject's k0smotron runs k0s in a StatefulSet.
func (p *patcher) workload(index int, role Role, template corev1.PodTemplateSpec) (corev1.PodTemplateSpec, error) {
	patch := p.patches[index]
	content, err := patchContent(patch)
	if err == nil {
		content, err = p.translateContainers(index, role, template.Spec, content)
	}
	if err != nil {
		return template, err
	}
	var onlyTemplate bool
	if patch.Target.Kind == controlplanev1.PatchStatefulSet {
		set := appsv1.StatefulSet{Spec: appsv1.StatefulSetSpec{Template: template}}
		set, err = applyPatch(patch.Patch.Type, content, set)
		template = set.Spec.Template
		onlyTemplate = equality.Semantic.DeepEqual(set, appsv1.StatefulSet{Spec: appsv1.StatefulSetSpec{Template: template}})
	} else {
		deployment := appsv1.Deployment{Spec: appsv1.DeploymentSpec{Template: template}}
		deployment, err = applyPatch(patch.Patch.Type, content, deployment)
		template = deployment.Spec.Template
		onlyTemplate = equality.Semantic.DeepEqual(
			deployment,
			appsv1.Deployment{Spec: appsv1.DeploymentSpec{Template: template}},
		)
	}
	if !onlyTemplate {
		p.warn(index, "has no effect outside spec.template of the %s; remove the other fields", patch.Target.Kind)
	}
	return template, err
}

func (p *patcher) service(original *corev1.Service) (*corev1.Service, error) {
	service := *original
	for i, patch := range p.patches {
		if !targetsService(patch.Target) {
			continue
		}
		content, err := patchContent(patch)
		if err == nil {
			service, err = applyPatch(patch.Patch.Type, content, service)
		}
		if err != nil {
			return original, patchError(i, patch, err)
		}
	}
	service.Namespace, service.Name, service.Spec.Selector = original.Namespace, original.Name, original.Spec.Selector
	return &service, nil
}

func patchError(index int, patch controlplanev1.Patch, err error) error {
	return fmt.Errorf("spec.patches[%d].patch.content cannot be applied to a %s: %w", index, patch.Target.Kind, err)
}

// patchContent returns the content of a patch as JSON.
func patchContent(patch controlplanev1.Patch) ([]byte, error) {
	if err := limits.CheckYAML([]byte(patch.Patch.Content)); err != nil {
		return nil, err
	}
	content, err := yaml.YAMLToJSON([]byte(patch.Patch.Content))
	if err != nil {
		return nil, err
	}
	return content, checkSize("the patch", content)
}

func applyPatch[T any](patchType controlplanev1.PatchType, content []byte, object T) (T, error) {
	before, err := json.Marshal(object)
	if err != nil {
		return object, err
	}
	after, err := patchJSON(patchType, content, before, object)
	if err != nil {
		return object, err
	}
	if err := checkSize("the patched object", after); err != nil {
		return object, err
	}
	var patched T
	err = yaml.UnmarshalStrict(after, &patched)
	return patched, err
}

func patchJSON(patchType controlplanev1.PatchType, content, before []byte, schema any) ([]byte, error) {
	switch patchType {
	case controlplanev1.PatchTypeJSON:
		operations, err := jsonpatch.DecodePatch(content)
		if err != nil {
			return nil, err
		}
		options := jsonpatch.NewApplyOptions()
		options.AccumulatedCopySizeLimit = maxPatchSize
		return operations.ApplyWithOptions(before, options)
	case controlplanev1.PatchTypeMerge:
		return jsonpatch.MergePatch(before, content)
	default:
		return strategicpatch.StrategicMergePatch(before, content, schema)
	}
}

func checkSize(name string, document []byte) error {
	if err := limits.CheckJSON(document, maxPatchSize); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

func targetsPods(target controlplanev1.PatchTarget, role Role) bool {
	isWorkload := target.Kind == controlplanev1.PatchDeployment || target.Kind == controlplanev1.PatchStatefulSet
	return isWorkload && isFor(target.Component, role)
}

func targetsService(target controlplanev1.PatchTarget) bool {
	return target.Kind == controlplanev1.PatchService && isFor(target.Component, RoleControlPlane)
}

func isFor(component controlplanev1.PatchComponent, role Role) bool {
	switch component {
	case controlplanev1.PatchComponentCluster, controlplanev1.PatchComponentControlPlane:
		return role == RoleControlPlane
	case controlplanev1.PatchComponentEtcd:
		return role == RoleEtcd
	default:
		return component == ""
	}
}
