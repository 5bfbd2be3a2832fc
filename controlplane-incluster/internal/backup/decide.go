// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"slices"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/runs"
)

// ControlPlane describes a hosted control plane for [runs.Decide].
func ControlPlane(s *state.State) *runs.ControlPlane {
	return &runs.ControlPlane{
		Object: s.ControlPlane, Settings: s.ControlPlane.Spec.Backup, Dir: s.Names().Snapshots(s.Identity),
		Blocker: blocker(s), Interrupts: s.ScaledToZero() || replacingData(s),
		Idle: !s.Initialized() || s.IsMoveSource(), AllowTokens: s.Provider.AllowUnsafePatches,
		Inputs: settingsHash(s), Revision: servingRevision(s).Name,
		Minor: s.RunningMinor(), Required: requirement(s), Pinned: pinned(s),
		Job: func(run catalog.Run) (*batchv1.Job, error) { return jobFor(s, run) },
	}
}

// jobFor returns an error if the running k0s revision is malformed.
func jobFor(s *state.State, run catalog.Run) (*batchv1.Job, error) {
	if run.Backup == "" {
		return checkJob(s, run.ID), nil
	}
	deployment, err := desired.Deployment(s.Names(), 1, servingRevision(s))
	if err != nil {
		return nil, err
	}
	member := desired.RenderedEtcd(s.MembersWhere(isServing)[0].StatefulSet)
	return backupJob(s, run.ID, deployment.Spec.Template, member), nil
}

// blocker explains why the control plane cannot be backed up now, or returns "". A rollout, an invalid spec or an
// unavailable API server is no reason to wait.
func blocker(s *state.State) string {
	switch {
	case s.ControlPlane.Spec.Backup.Name() == "":
		return "the control plane has no spec.backup"
	case len(s.Cluster.PauseCauses) > 0:
		return "reconciliation is paused"
	case s.HostStatus() != state.HostReady:
		return "the host cluster is unavailable"
	case !s.Initialized():
		return "the control plane is not initialized"
	case s.IsMoveSource():
		return "the control plane is stopped for a move"
	case s.IsMoveTarget():
		return "the control plane was moved here, and its data is not restored yet"
	case s.ScaledToZero():
		return "the control plane is hibernated (spec.replicas is 0)"
	case replacingData(s):
		return "a snapshot is being restored"
	case !s.AnyMember(isServing):
		return "no etcd member is ready"
	case servingRevision(s).Name == "":
		return "the control plane pods have not been created"
	case hasRestrictedRevision(s):
		return "the pod template in Secret " + servingRevision(s).Name + " has privileges that the manager does not allow"
	}
	return ""
}

// replacingData is false while a rollback prepares its volume, because the cluster keeps running.
func replacingData(s *state.State) bool {
	return s.StoppedForRollback() || s.Rollback().Phase == "" && s.AnyMember(isRestoring)
}

func isRestoring(m *state.Member) bool {
	return m.Volume.State == state.VolumeRestoring && !m.Volume.Deleting
}

func isServing(m *state.Member) bool { return m.Enabled() && m.Ready() }

// servingRevision returns the Secret of the revision that the oldest ready pod runs, because a newer revision may be
// unable to start. Without a ready pod it uses the Deployment. The Secret is empty if neither is known.
func servingRevision(s *state.State) *corev1.Secret {
	var names []string
	for i := range s.K0s.Pods {
		if pod := &s.K0s.Pods[i]; state.PodReady(pod) {
			names = append(names, desired.RevisionName(pod.Spec))
		}
	}
	if s.K0s.Deployment != nil {
		names = append(names, desired.RevisionName(s.K0s.Deployment.Spec.Template.Spec))
	}
	for _, name := range names {
		if i := slices.IndexFunc(s.K0s.RevisionSecrets, func(r corev1.Secret) bool { return r.Name == name }); i >= 0 {
			return &s.K0s.RevisionSecrets[i]
		}
	}
	return &corev1.Secret{}
}

func hasRestrictedRevision(s *state.State) bool {
	revision, err := desired.ReadRevision(servingRevision(s))
	return err == nil && !s.AllowsTemplate(revision.Template)
}
