// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/patches"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

// maxPatchedSecrets limits the number of requests that patches cause in each reconcile.
const maxPatchedSecrets = 32

// Draft contains the patched objects of a spec, with placeholders for everything that the spec does not determine.
// It is only used for validation.
type Draft struct {
	// K0s is the k0s Deployment, and Etcd is a Deployment with the pod template of etcd.
	K0s, Etcd *appsv1.Deployment
	Service   *corev1.Service
	// PatchedSecrets are the Secrets that the pods can read only because of patches.
	PatchedSecrets []Reference
	// Warnings describe the parts of patches that have no effect.
	Warnings []string
}

// NewDraft renders a spec. It returns an error for a patch that cannot be applied.
func NewDraft(names Names, spec controlplanev1.K0smotronControlPlaneSpec) (Draft, error) {
	settings, p := spec.ControlPlaneSettings, patches.New(spec.Patches)
	settings.Patches = nil
	release, err := ReleaseOf(spec.Version, spec.Image, spec.K0sBuild)
	if err != nil {
		release.Image = k0sImage // A template has no version, and an invalid one is reported separately.
	}
	provider := Provider{Image: "provider"}
	k0s := K0s{
		Names: names, Settings: settings, Release: release,
		External: ExternalEtcd{Endpoints: settings.Storage.External.Endpoints},
	}.template(provider, k0sconfig.Config{
		Ports: k0sconfig.Ports{API: k0sconfig.DefaultAPIPort, Konnectivity: k0sconfig.DefaultKonnectivityPort},
	})
	etcd := Etcd{Names: names, Settings: EtcdSettings(settings), Pods: settings.PodSettings}.template(provider, 0)
	var draft Draft
	if draft.K0s, err = draft.add(p, names, RoleControlPlane, k0s); err != nil {
		return draft, err
	}
	if draft.Etcd, err = draft.add(p, names, RoleEtcd, etcd); err != nil {
		return draft, err
	}
	draft.Service, err = p.Service(Service(names, settings, Endpoint{}, nil))
	draft.Warnings = p.Warnings
	return draft, err
}

// add returns a valid Deployment with the patched template, and records the Secrets that the patches add.
func (p *Draft) add(
	patcher *patches.Patcher, names Names, role Role, template corev1.PodTemplateSpec,
) (*appsv1.Deployment, error) {
	patched, err := patchWorkload(patcher, role, template)
	if err != nil {
		return nil, err
	}
	own := PodSecrets(template.Spec)
	for _, name := range PodSecrets(patched.Spec.Template.Spec) {
		if !slices.Contains(own, name) {
			p.PatchedSecrets = append(p.PatchedSecrets, Reference{KindSecret, name})
		}
	}
	if len(p.PatchedSecrets) > maxPatchedSecrets {
		return nil, fmt.Errorf("spec.patches reference more than %d Secrets; combine them", maxPatchedSecrets)
	}
	addedLater := map[Role]string{RoleControlPlane: volumeFiles, RoleEtcd: volumeData}[role]
	pod := &patched.Spec.Template.Spec
	if slices.ContainsFunc(pod.Volumes, func(v corev1.Volume) bool { return v.Name == addedLater }) {
		return nil, errors.New("spec.patches add a volume named " + addedLater + ", which is reserved; choose another name")
	}
	pod.Volumes = append(pod.Volumes, emptyDir(addedLater, corev1.StorageMediumDefault))
	patched.Namespace, patched.Spec.Selector = names.Namespace, &metav1.LabelSelector{MatchLabels: names.Selector(role)}
	return patched, checkImages(template.Spec, *pod)
}

// checkPatches detects JSON patches that apply to the placeholders of the draft, but not to the real pod template.
func (k K0s) checkPatches(provider Provider, config k0sconfig.Config) error {
	if !slices.ContainsFunc(
		k.Settings.Patches,
		func(p controlplanev1.Patch) bool { return p.Patch.Type == controlplanev1.PatchTypeJSON },
	) {
		return nil
	}
	unpatched := k
	unpatched.Settings.Patches = nil
	_, err := patchWorkload(patches.New(k.Settings.Patches), RoleControlPlane, unpatched.template(provider, config))
	return err
}

// checkImages rejects patches that would make spec.version or spec.storage.etcd.image ineffective, and bypass their rules.
func checkImages(original, patched corev1.PodSpec) error {
	for name, fields := range map[string]string{
		ContainerK0s: "spec.image and spec.version", ContainerEtcd: "spec.storage.etcd.image",
	} {
		tag, image := tagOf(containerOf(original.Containers, name).Image), containerOf(patched.Containers, name).Image
		if tag != "" && tagOf(image) != tag {
			return fmt.Errorf("spec.patches set the image of container %s to %q, but its tag must be %s; remove the image "+
				"from the patch and use %s", name, image, tag, fields)
		}
	}
	return nil
}

// CheckPatches returns the warnings and the error of [NewDraft] for settings without a version.
func CheckPatches(names Names, settings controlplanev1.ControlPlaneSettings) ([]string, error) {
	draft, err := NewDraft(names, controlplanev1.K0smotronControlPlaneSpec{ControlPlaneSettings: settings})
	return draft.Warnings, err
}

// CheckRestrictions returns an error that wraps [patches.ErrRestricted] if an object has restricted settings.
func (p *Draft) CheckRestrictions() error {
	found := slices.Concat(patches.Privileges(p.K0s.Spec.Template), patches.Privileges(p.Etcd.Spec.Template))
	if addresses := p.Service.Spec.ExternalIPs; len(addresses) > 0 {
		found = append(found, fmt.Sprintf("externalIPs %v", addresses))
	}
	if len(found) == 0 {
		return nil
	}
	slices.Sort(found)
	return fmt.Errorf("spec.patches and spec.podMetadata must not set %s; %w",
		strings.Join(slices.Compact(found), ", "), patches.ErrRestricted)
}

// CheckSecrets returns an error if one of PatchedSecrets is restricted or could not be read.
func (p *Draft) CheckSecrets(contents Contents) error {
	for _, reference := range p.PatchedSecrets {
		if err := contents[reference].Err; err != nil {
			return fmt.Errorf("spec.patches: %w", err)
		}
	}
	return nil
}

// patchWorkload returns a Deployment with the patched template and rollout settings.
func patchWorkload(p *patches.Patcher, role Role, template corev1.PodTemplateSpec) (*appsv1.Deployment, error) {
	pods := map[Role]patches.Pods{RoleControlPlane: patches.K0sPods, RoleEtcd: patches.EtcdPods}[role]
	patched, err := p.Workload(pods, appsv1.DeploymentSpec{Template: template, Strategy: rollingUpdate(0)})
	if err != nil {
		return nil, err
	}
	return patched, checkAutopilot(template.Spec, patched.Spec.Template.Spec)
}
