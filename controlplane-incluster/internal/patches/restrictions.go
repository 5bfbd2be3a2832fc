// SPDX-License-Identifier: Apache-2.0

package patches

import (
	"errors"
	"fmt"
	"slices"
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
