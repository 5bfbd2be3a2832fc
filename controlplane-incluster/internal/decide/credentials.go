// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"bytes"
	"maps"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/podstatus"
)

// planCredentials copies the current content of the user's Secrets to all revisions that may still start a pod. After
// a failed or blocked rollout, such a pod would otherwise use a revoked password or lack an encryption key.
func planCredentials(s *state.State, p *plan.Plan, fromSpec rendering, credentials desired.Credentials) {
	if testingCredentials(s, p, fromSpec) {
		return
	}
	event := plan.Because("its pods must not restart with outdated credentials")
	for i := range s.Settings.MountCopies {
		live := &s.Settings.MountCopies[i]
		refreshed := desired.RefreshedMountCopy(s.Names(), live, s.Settings.Contents)
		if refreshed != nil && !obsoleteMountCopy(s, p, live) {
			p.AddWithEvent(componentsHealthy, event, plan.Apply{Object: refreshed, Live: live})
		}
	}
	for i := range s.K0s.RevisionSecrets {
		live := &s.K0s.RevisionSecrets[i]
		if rolloutComplete(s, p) || live.Name == desired.RevisionName(p.Deployment.Spec.Template.Spec) {
			continue
		}
		// An unreadable old revision must not block the rollout that replaces it.
		refreshed, err := refreshedRevision(s.Names(), live, credentials)
		if err == nil && !maps.EqualFunc(refreshed.Data, live.Data, bytes.Equal) {
			refreshed.Name = live.Name
			p.AddWithEvent(componentsHealthy, event, plan.Apply{Object: refreshed, Live: live})
		}
	}
}

// testingCredentials reports whether a rollout changes nothing but the content of Secrets, and no pod has become ready
// with that content although one can run. The content may then be invalid, so the previous revision must not get it.
func testingCredentials(s *state.State, p *plan.Plan, fromSpec rendering) bool {
	otherChanges := fromSpec.settings == "" || slices.ContainsFunc(s.K0s.RevisionSecrets, func(secret corev1.Secret) bool {
		return stored.Inputs.Get(&secret).SettingsHash != fromSpec.settings
	})
	updated, _ := s.K0s.PodsByRevision(p.Deployment)
	unschedulable := slices.ContainsFunc(updated, func(pod corev1.Pod) bool {
		return podstatus.Condition(&pod, corev1.PodScheduled).Status == corev1.ConditionFalse
	})
	rejected := s.K0s.Deployment != nil && slices.ContainsFunc(s.K0s.Deployment.Status.Conditions,
		func(c appsv1.DeploymentCondition) bool { return c.Type == appsv1.DeploymentReplicaFailure })
	return !otherChanges && !unschedulable && !rejected && state.CountReady(updated) == 0
}

func refreshedRevision(
	names desired.Names,
	live *corev1.Secret,
	credentials desired.Credentials,
) (*corev1.Secret, error) {
	revision, err := desired.ReadRevision(live)
	if err == nil {
		revision, err = revision.WithCredentials(credentials)
	}
	if err != nil {
		return nil, err
	}
	return revision.Secret(names)
}
