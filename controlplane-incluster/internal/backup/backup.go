// SPDX-License-Identifier: Apache-2.0

// Package backup plans and reports snapshots of the managed etcd, restores, and the transfer of data in a clusterctl
// move. It performs no I/O.
package backup

import (
	corev1 "k8s.io/api/core/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
)

const backedUp = controlplanev1.BackedUpCondition

// Plan adds the control plane controller's steps for a move. See [ControlPlane] for all other backups.
func Plan(s *state.State, p *plan.Plan) {
	deleteLingeringJobs(s, p, backedUp, s.Backup.Pods, s.ReadyToMove())
	settings := s.ControlPlane.Spec.Backup
	if settings.Name() == "" || !s.Initialized() || len(p.EtcdStatefulSets) == 0 || !revisionStable(s, p) {
		return
	}
	planMove(s, p)
}

// revisionStable reports whether all pods run the desired revision. One ready pod is enough, so that an unschedulable
// replica does not block backups.
func revisionStable(s *state.State, p *plan.Plan) bool {
	updated, outdated := s.K0s.PodsByRevision(p.Deployment)
	return p.Deployment != nil && len(outdated) == 0 && state.CountReady(updated) >= min(1, s.K0sReplicas())
}

// deleteInterruptedJob deletes a Job whose pod was interrupted by a Node restart, and reports whether such a pod exists.
func deleteInterruptedJob(p *plan.Plan, condition, name string, pods []corev1.Pod) bool {
	for _, pod := range pods {
		if job := steps.JobOf(&pod); job.Name == name && steps.Interrupted(pod) {
			p.Delete(condition, job, "a node restart interrupted its pod; the Job will be recreated")
			return true
		}
	}
	return false
}
