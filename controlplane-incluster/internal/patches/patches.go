// SPDX-License-Identifier: Apache-2.0

// Package patches applies spec.patches to pod templates and to the Service, and rejects patches that would break a
// control plane or gain privileges. It performs no I/O.
package patches

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	jsonpatch "github.com/evanphx/json-patch/v5"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/limits"
)

// maxPatchSize limits the decoded size of a patch, of the values that it copies and of its result, in bytes.
const maxPatchSize = 512 << 10

// These limits bound the CPU time for patches. Merging two lists takes quadratic time.
const (
	maxListLength     = 128
	maxTotalPatchSize = 96 << 10
)

// Pods selects the patches that apply to a workload.
type Pods int

// The pods of a control plane. OtherPods get only the patches without target.component.
const (
	OtherPods Pods = iota
	K0sPods
	EtcdPods
)

// Patcher applies spec.patches in order and collects warnings.
type Patcher struct {
	patches []controlplanev1.Patch
	// Warnings describe the parts of patches that have no effect.
	Warnings []string
}

// New returns a Patcher with warnings about the patches that match no object.
func New(patches []controlplanev1.Patch) *Patcher {
	p := &Patcher{patches: patches}
	p.warnAboutTargets()
	return p
}

func (p *Patcher) warn(index int, format string, args ...any) {
	warning := fmt.Sprintf("spec.patches[%d] ", index) + fmt.Sprintf(format, args...)
	if !slices.Contains(p.Warnings, warning) {
		p.Warnings = append(p.Warnings, warning)
	}
}

func (p *Patcher) warnAboutTargets() {
	for i, patch := range p.patches {
		if target := patch.Target; !targetsPods(target, K0sPods) && !targetsPods(target, EtcdPods) &&
			!targetsService(target) {
			p.warn(i, "has no effect: no %s with component %q can be patched; remove the patch, and use "+
				"spec.k0sConfig or spec.kubeconfigSecretMetadata to change the configuration or the kubeconfig Secret", target.Kind, target.Component)
		}
	}
}

// Service applies the patches for the API server Service.
func (p *Patcher) Service(original *corev1.Service) (*corev1.Service, error) {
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
	service.Namespace, service.Name = original.Namespace, original.Name
	service.Labels = labels.Merge(service.Labels, original.Labels)
	return &service, checkService(original, &service)
}

// checkService rejects patches that disconnect the Service from the pods or from the control plane's lifecycle.
func checkService(original, patched *corev1.Service) error {
	switch {
	case !maps.Equal(original.Spec.Selector, patched.Spec.Selector) || patched.Spec.ClusterIP == corev1.ClusterIPNone ||
		patched.Spec.Type == corev1.ServiceTypeExternalName:
		return errors.New("spec.patches must not change the selector of the Service or remove its cluster IP; " +
			"create a separate Service instead")
	case len(patched.OwnerReferences) != len(original.OwnerReferences) || len(patched.Finalizers) != len(original.Finalizers):
		return errors.New("spec.patches must not set ownerReferences or finalizers of the Service; remove them")
	}
	for _, port := range original.Spec.Ports {
		if !slices.ContainsFunc(patched.Spec.Ports, func(p corev1.ServicePort) bool { return p.Name == port.Name }) {
			return fmt.Errorf("spec.patches remove the required port %s of the Service; use a patch of type strategic, "+
				"or spec.service to change the ports", port.Name)
		}
	}
	return nil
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

func patchJSON(patchType controlplanev1.PatchType, content, before []byte, schema any) (after []byte, err error) {
	defer func() {
		if cause := recover(); cause != nil { // Both libraries panic on some values of an unexpected type.
			err = fmt.Errorf("a value has the wrong type: %v", cause)
		}
	}()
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
	var decoded any
	if err := json.Unmarshal(document, &decoded); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if hasLongList(decoded) {
		return fmt.Errorf("%s: %w: a list has more than %d entries", name, limits.ErrTooLarge, maxListLength)
	}
	return nil
}

func hasLongList(value any) bool {
	if object, ok := value.(map[string]any); ok {
		return slices.ContainsFunc(slices.Collect(maps.Values(object)), hasLongList)
	}
	list, _ := value.([]any)
	return len(list) > maxListLength || slices.ContainsFunc(list, hasLongList)
}

func (p *Patcher) checkTotalSize() error {
	size := 0
	for _, patch := range p.patches {
		size += len(patch.Patch.Content)
	}
	if size > maxTotalPatchSize {
		return fmt.Errorf("spec.patches have %d bytes; reduce them to %d KiB in total", size, maxTotalPatchSize>>10)
	}
	return nil
}

func targetsPods(target controlplanev1.PatchTarget, pods Pods) bool {
	isWorkload := target.Kind == controlplanev1.PatchDeployment || target.Kind == controlplanev1.PatchStatefulSet
	return isWorkload && isFor(target.Component, pods)
}

func targetsService(target controlplanev1.PatchTarget) bool {
	return target.Kind == controlplanev1.PatchService && isFor(target.Component, K0sPods)
}

func isFor(component controlplanev1.PatchComponent, pods Pods) bool {
	switch component {
	case controlplanev1.PatchComponentCluster, controlplanev1.PatchComponentControlPlane:
		return pods == K0sPods
	case controlplanev1.PatchComponentEtcd:
		return pods == EtcdPods
	default:
		return component == ""
	}
}
