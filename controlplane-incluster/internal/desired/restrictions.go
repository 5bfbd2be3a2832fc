// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	podsecurity "k8s.io/pod-security-admission/api"
	"k8s.io/pod-security-admission/policy"
	"k8s.io/utils/ptr"
)

// ErrRestricted marks settings that give access to nodes, the management cluster's API or other tenants' traffic.
var ErrRestricted = errors.New(
	"remove these settings, or have the administrator start the manager with --allow-unsafe-patches",
)

//nolint:gochecknoglobals // The evaluator is immutable, and too expensive to build in every reconcile.
var podSecurity = sync.OnceValues(
	func() (policy.Evaluator, error) { return policy.NewEvaluator(policy.DefaultChecks(), nil) },
)

// CheckRestrictions returns an error that wraps [ErrRestricted] if an object has restricted settings.
func (p *Draft) CheckRestrictions() error {
	found := slices.Concat(Privileges(p.K0s.Spec.Template), Privileges(p.Etcd.Spec.Template))
	if addresses := p.Service.Spec.ExternalIPs; len(addresses) > 0 {
		found = append(found, fmt.Sprintf("externalIPs %v", addresses))
	}
	if len(found) == 0 {
		return nil
	}
	slices.Sort(found)
	return fmt.Errorf("spec.patches and spec.podMetadata must not set %s; %w",
		strings.Join(slices.Compact(found), ", "), ErrRestricted)
}

// Privileges lists the violations of the baseline Pod Security Standard, the volumes that a node would mount from an
// address of the user's choice, and the ways in which the pod gets ServiceAccount credentials.
func Privileges(template corev1.PodTemplateSpec) []string {
	evaluator, err := podSecurity()
	if err != nil {
		return []string{"settings that cannot be checked: " + err.Error()}
	}
	baseline := podsecurity.LevelVersion{Level: podsecurity.LevelBaseline, Version: podsecurity.LatestVersion()}
	volumeChecks := policy.CheckRestrictedVolumes().Versions
	var found []string
	for _, result := range append(evaluator.EvaluatePod(baseline, &template.ObjectMeta, &template.Spec),
		volumeChecks[len(volumeChecks)-1].CheckPod(&template.ObjectMeta, &template.Spec)) {
		if !result.Allowed {
			found = append(found, result.ForbiddenReason+" ("+result.ForbiddenDetail+")")
		}
	}
	if ptr.Deref(template.Spec.AutomountServiceAccountToken, true) {
		found = append(found, "automountServiceAccountToken other than false")
	}
	for _, volume := range template.Spec.Volumes {
		if volume.Projected != nil && slices.ContainsFunc(volume.Projected.Sources, func(s corev1.VolumeProjection) bool {
			return s.ServiceAccountToken != nil || s.PodCertificate != nil
		}) {
			found = append(found, fmt.Sprintf("serviceAccountToken or podCertificate (volume %q)", volume.Name))
		}
	}
	return found
}

// PodSecrets returns the names of the Secrets that a pod can read through volumes and environment variables.
func PodSecrets(pod corev1.PodSpec) []string {
	var names []string
	for _, volume := range pod.Volumes {
		names = append(names, ptr.Deref(volume.Secret, corev1.SecretVolumeSource{}).SecretName)
		for _, source := range ptr.Deref(volume.Projected, corev1.ProjectedVolumeSource{}).Sources {
			names = append(names, ptr.Deref(source.Secret, corev1.SecretProjection{}).Name)
		}
	}
	for _, container := range allContainers(pod) {
		for _, source := range container.EnvFrom {
			names = append(names, ptr.Deref(source.SecretRef, corev1.SecretEnvSource{}).Name)
		}
		for _, variable := range container.Env {
			if from := variable.ValueFrom; from != nil && from.SecretKeyRef != nil {
				names = append(names, from.SecretKeyRef.Name)
			}
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "" })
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
