// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"cmp"
	"path"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/k0smotron/k0smotron/controlplane-machines/internal/restore"
	"github.com/k0smotron/k0smotron/shared/backup/runs"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/backup/staged"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
)

// StageJob returns the Job that checks the snapshot of a restore and prepares the copy for the new Machine.
func (s *Source) StageJob(op restore.Operation) *batchv1.Job {
	b, location, scratch := s.Steps(), op.From.SnapshotLocation, steps.ReadOnlySnapshots()
	scratch.ReadOnly = false
	stage := b.Bucket(staged.CommandStage, location.Bucket, []corev1.VolumeMount{scratch}, "--volume="+steps.SnapshotsPath,
		"--snapshot="+op.From.Snapshot, s.copyFlag(op), "--storage="+s.identity().Storage, "--prefix="+s.Prefix())
	stage.Env = append(stage.Env, corev1.EnvVar{Name: staged.EnvKey, ValueFrom: &corev1.EnvVarSource{
		SecretKeyRef: &corev1.SecretKeySelector{
			LocalObjectReference: corev1.LocalObjectReference{Name: staged.SecretName(s.Cluster.Name)}, Key: restore.KeyEntry,
		},
	}})
	size := steps.Size{Quota: maxQuota}
	for _, entry := range s.Catalog.Entries {
		if entry.Snapshot == op.From.Snapshot {
			size.Database = entry.Size
		}
	}
	size.AddDisk(&stage.Resources, location)
	stage.Resources = b.WithUserResources(stage.Resources)
	pod := &corev1.PodSpec{
		ServiceAccountName: location.ServiceAccount, Volumes: steps.Volumes(location), Containers: []corev1.Container{stage},
	}
	if op.Mode == "" && cmp.Or(op.From.NewerSnapshots, "Block") == "Block" {
		pod.InitContainers = []corev1.Container{
			b.Listing(snapshots.CommandCheckLatest, location, "--dir="+path.Dir(s.Dir()), "--snapshot="+op.From.Snapshot),
		}
	}
	job := s.Job(runs.RestoreRole, op.Machine, steps.RestoreTimeout, pod)
	job.Spec.BackoffLimit, job.Spec.TTLSecondsAfterFinished = new(int32(0)), new(int32(steps.RetryDelay.Seconds()))
	return job
}

// UnstageJob returns the Job that deletes the copy. The restore does not wait for it.
func (s *Source) UnstageJob(op restore.Operation) *batchv1.Job {
	return s.Job(runs.RestoreRole, op.Machine+"/"+staged.CommandUnstage, steps.CheckTimeout, &corev1.PodSpec{
		ServiceAccountName: op.From.ServiceAccount, Volumes: steps.Volumes(op.From.SnapshotLocation),
		Containers: []corev1.Container{s.Steps().Bucket(staged.CommandUnstage, op.From.Bucket, nil, s.copyFlag(op))},
	})
}

func (s *Source) copyFlag(op restore.Operation) string {
	return "--copy=" + path.Join(path.Dir(s.Dir()), op.Machine+".restore")
}
