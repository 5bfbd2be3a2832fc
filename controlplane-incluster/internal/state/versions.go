// SPDX-License-Identifier: Apache-2.0

package state

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/k0sversion"
)

// Rendered returns the template of a k0s pod before admission controllers changed it. It reads the revision that the pod
// mounts, and falls back to the pod itself if that Secret is lost. The result must not be modified.
func (k *K0s) Rendered(pod *corev1.Pod) *corev1.PodTemplateSpec {
	name := desired.RevisionName(pod.Spec)
	if k.Revision != nil && k.Deployment != nil && name == desired.RevisionName(k.Deployment.Spec.Template.Spec) {
		return &k.Revision.Template
	}
	if i := slices.IndexFunc(k.RevisionSecrets, func(secret corev1.Secret) bool { return secret.Name == name }); i >= 0 {
		if revision, err := desired.ReadRevision(&k.RevisionSecrets[i]); err == nil {
			return &revision.Template
		}
	}
	return &corev1.PodTemplateSpec{ObjectMeta: pod.ObjectMeta, Spec: pod.Spec}
}

// RunningVersions returns the version of each ready pod. It returns nil if one is unknown, because that pod may have
// the oldest version.
func (k *K0s) RunningVersions() []k0sversion.Version {
	var versions []k0sversion.Version
	for i := range k.Pods {
		if !PodReady(&k.Pods[i]) {
			continue
		}
		version, err := desired.RenderedRelease(k.Rendered(&k.Pods[i]).Spec)
		if err != nil {
			return nil
		}
		versions = append(versions, version)
	}
	return versions
}

// revisionVersions returns the versions of the stored revisions, which include the last one that served.
func (k *K0s) revisionVersions() []k0sversion.Version {
	var versions []k0sversion.Version
	for i := range k.RevisionSecrets {
		revision, err := desired.ReadRevision(&k.RevisionSecrets[i])
		if err != nil {
			continue
		}
		if version, err := desired.RenderedRelease(revision.Template.Spec); err == nil {
			versions = append(versions, version)
		}
	}
	return versions
}

// runningMinors returns the Kubernetes minor versions of the ready pods, or of the pods that were last ready.
func (s *State) runningMinors() []int {
	if s.RollbackSwitched() && len(s.K0s.Pods) == 0 {
		return []int{s.Rollback().Minor}
	}
	versions := s.K0s.RunningVersions()
	if len(versions) == 0 {
		if recorded := desired.RecordedConstraints(s.IdentitySecret).Minors; len(recorded) > 0 || !s.Initialized() {
			return recorded
		}
		versions = s.K0s.revisionVersions()
	}
	minors := make([]int, 0, len(versions))
	for _, version := range versions {
		minors = append(minors, version.Minor())
	}
	slices.Sort(minors)
	return slices.Compact(minors)
}
