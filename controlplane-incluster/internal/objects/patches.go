// SPDX-License-Identifier: Apache-2.0

package objects

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	jsonpatch "github.com/evanphx/json-patch/v5"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/limits"
)

// maxPatchSize limits the decoded size of a patch, of the values that it copies and of its result, in bytes.
const maxPatchSize = 512 << 10

// CheckPatches tries the user's patches on everything that they can change, so that a patch that does not fit is refused when
// it is written. The error names the patch.
func CheckPatches(names Names, settings controlplanev1.ControlPlaneSettings) error {
	patches := settings.Patches
	settings.Patches = nil
	k0s := K0s{Names: names, Settings: settings}
	etcd := Etcd{Names: names, Settings: settings.Storage.Etcd, Pods: settings.PodSettings}
	if _, err := patchedTemplate(patches, RoleControlPlane, k0s.template(Provider{}, k0sconfig.Config{})); err != nil {
		return err
	}
	if _, err := patchedTemplate(patches, RoleEtcd, etcd.template(Provider{}, 0)); err != nil {
		return err
	}
	_, err := patchedService(patches, Service(names, settings, Endpoint{}, nil))
	return err
}

// patchedTemplate applies the patches for the workload of a role to the template of its pods. Containers of ours stay: the
// rest of the provider relies on them.
func patchedTemplate(
	patches []controlplanev1.Patch, role Role, template corev1.PodTemplateSpec,
) (corev1.PodTemplateSpec, error) {
	// Upstream runs k0s in a StatefulSet; what its users patch there is meant for the pods.
	workloads := []controlplanev1.PatchKind{controlplanev1.PatchDeployment, controlplanev1.PatchStatefulSet}
	workload := appsv1.Deployment{Spec: appsv1.DeploymentSpec{Template: template}}
	patched, err := patch(patches, workloads, role, workload)
	if err != nil {
		return template, err
	}
	found := patched.Spec.Template
	left := slices.Concat(found.Spec.InitContainers, found.Spec.Containers)
	for _, container := range slices.Concat(template.Spec.InitContainers, template.Spec.Containers) {
		if !slices.ContainsFunc(left, func(c corev1.Container) bool { return c.Name == container.Name }) {
			return template, fmt.Errorf("spec.patches take the container %s away, which is needed; a patch of type strategic "+
				"keeps those that it does not name", container.Name)
		}
	}
	if found.Labels == nil {
		found.Labels = map[string]string{}
	}
	maps.Copy(found.Labels, template.Labels)
	return found, nil
}

func patchedService(patches []controlplanev1.Patch, service *corev1.Service) (*corev1.Service, error) {
	patched, err := patch(patches, []controlplanev1.PatchKind{controlplanev1.PatchService}, RoleControlPlane, *service)
	if err != nil {
		return service, err
	}
	patched.ObjectMeta.Name, patched.Spec.Selector = service.Name, service.Spec.Selector
	return &patched, nil
}

// patch applies the patches that are for a kind and a role, in their order.
func patch[T any](patches []controlplanev1.Patch, kinds []controlplanev1.PatchKind, role Role, object T) (T, error) {
	for i, patch := range patches {
		if !slices.Contains(kinds, patch.Target.Kind) || !isFor(patch.Target.Component, role) {
			continue
		}
		before, err := json.Marshal(object)
		if err != nil {
			return object, fmt.Errorf("spec.patches[%d]: %w", i, err)
		}
		after, err := patchJSON(patch.Patch, before, object)
		if err == nil {
			err = checkSize("the patched object", after)
		}
		if err != nil {
			return object, fmt.Errorf("spec.patches[%d].patch.content does not fit a %s: %w", i, patch.Target.Kind, err)
		}
		var changed T
		if err := yaml.UnmarshalStrict(after, &changed); err != nil {
			return object, fmt.Errorf("spec.patches[%d].patch.content makes no %s: %w", i, patch.Target.Kind, err)
		}
		object = changed
	}
	return object, nil
}

func patchJSON(patch controlplanev1.PatchContent, before []byte, schema any) ([]byte, error) {
	if err := limits.CheckYAML([]byte(patch.Content)); err != nil {
		return nil, err
	}
	content, err := yaml.YAMLToJSON([]byte(patch.Content))
	if err == nil {
		err = checkSize("the patch", content)
	}
	if err != nil {
		return nil, err
	}
	switch patch.Type {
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
	if limits.JSONSize(document) > maxPatchSize {
		return fmt.Errorf("%w: %s needs more than %d KiB when decoded", limits.ErrTooLarge, name, maxPatchSize>>10)
	}
	return nil
}

func isFor(component controlplanev1.PatchComponent, role Role) bool {
	switch component {
	case controlplanev1.PatchComponentCluster:
		return role == RoleControlPlane
	case controlplanev1.PatchComponentEtcd:
		return role == RoleEtcd
	default:
		return true
	}
}
