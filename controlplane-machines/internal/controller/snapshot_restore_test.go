// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/restore"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/webhook"
	backupv1 "github.com/k0smotron/k0smotron/shared/backup/api"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/backup/staged"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/record"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

const oldSnapshot = "20261220T101500Z-7-v1.35-upgrade.db"

// newRestoreFixture runs the reconciler with the manager's role.
func newRestoreFixture(t *testing.T, change func(*controlplanev1.K0sControlPlaneSpec, backupv1.BucketSpec)) *fixture {
	t.Helper()
	f := newFixture(t, func(c *controlplanev1.K0sControlPlane) {
		change(&c.Spec, backupv1.BucketSpec{URL: "s3://backups", SecretName: "bucket"})
	})
	env.Create(t, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "bucket"}})
	f.reconciler = f.newReconciler(env.WithRole(t, testenv.Role(t, managerRole)).Client)
	f.reconciler.Image = "example.org/manager:v1"
	return f
}

func (f *fixture) restores() restore.Record {
	f.t.Helper()
	stored, err := restore.Read(get(f, staged.SecretName(f.cluster.Name), &corev1.Secret{}))
	require.NoError(f.t, err)
	return stored
}

// completeStaging waits for the restore Job and lets it succeed.
func (f *fixture) completeStaging(found snapshots.Record) {
	f.t.Helper()
	jobs := &batchv1.JobList{}
	f.until("the restore Job", func() bool {
		require.NoError(f.t, env.Client.List(f.t.Context(), jobs, client.InNamespace(f.namespace)))
		return len(jobs.Items) > 0
	})
	pod := &corev1.Pod{ObjectMeta: jobs.Items[0].Spec.Template.ObjectMeta, Spec: jobs.Items[0].Spec.Template.Spec}
	pod.Namespace, pod.Name = f.namespace, "restore"
	require.NoError(f.t, env.Client.Create(f.t.Context(), pod))
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{
		{Name: staged.CommandStage, State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{}}},
	}
	f.updateStatus(pod)
	f.reconciler.Logs = func(context.Context, client.ObjectKey, *corev1.PodLogOptions) ([]byte, error) {
		//nolint:contextcheck // The fixture uses the context of the test.
		return []byte(f.restores().Key.Seal(staged.Report{URL: "https://example.org/copy", Record: found})), nil
	}
}

func (f *fixture) waitForRestoringMachine() *bootstrapv1.K0sControllerConfig {
	f.t.Helper()
	f.until("the new Machine", func() bool { return f.restores().Current.Phase == restore.Starting })
	require.Equal(f.t, []string{f.restores().Current.Machine}, f.names())
	config := get(f, f.names()[0], &bootstrapv1.K0sControllerConfig{})
	assert.Equal(f.t, bootstrapv1.ControllerRoleRestoring, config.Spec.Role)
	return config
}

func TestSnapshotRestore_PermitsPreviousVersion(t *testing.T) {
	t.Parallel()
	const previous = "v1.35.5"
	f := newRestoreFixture(t, func(spec *controlplanev1.K0sControlPlaneSpec, bucket backupv1.BucketSpec) {
		spec.Backup.Bucket = bucket
	}).settled()
	admitDowngrade := func() error {
		after := f.controlPlane.DeepCopy()
		after.Spec.Version = previous
		_, err := webhook.ControlPlane{Reader: env.Client}.ValidateUpdate(t.Context(), f.controlPlane, after)
		return err
	}
	require.ErrorContains(t, admitDowngrade(), "cannot be downgraded")
	request := &controlplanev1.K0sRestore{
		ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "undo"},
		Spec: controlplanev1.K0sRestoreSpec{
			ClusterName: f.cluster.Name,
			Snapshot:    oldSnapshot,
			Version:     previous,
			Mode:        controlplanev1.RestoreModeControllersLost,
		},
	}
	preview := func() string {
		warnings, err := f.reconciler.PreviewRestore(t.Context(), request)
		require.NoError(t, err)
		return strings.Join(warnings, "\n")
	}
	worker := testenv.Machine(f.namespace, "worker")
	worker.Spec.Version = release
	env.Create(t, worker)
	assert.Contains(t, preview(), "workers have already been upgraded")
	require.NoError(t, env.Client.Delete(t.Context(), worker))

	f.double.Kill(f.names()[0])
	_, request.Spec.Confirmation, _ = strings.Cut(preview(), "set spec.confirmation to ")
	env.Create(t, request)
	f.completeStaging(snapshots.Record{})
	f.step()
	f.step()
	assert.Contains(t, get(f, "undo", request).Status.Conditions[0].Message, "Waiting until spec.version")
	assert.Nil(t, f.machines()[0].DeletionTimestamp)
	require.NoError(t, admitDowngrade())
	f.change(func(c *controlplanev1.K0sControlPlane) { c.Spec.Version = previous })
	assert.Equal(t, previous, f.waitForRestoringMachine().Spec.Version)
}

func TestSnapshotRestore_NewClusterUsesKeysFromSnapshot(t *testing.T) {
	t.Parallel()
	f := newRestoreFixture(t, func(spec *controlplanev1.K0sControlPlaneSpec, bucket backupv1.BucketSpec) {
		spec.RestoreFrom.Bucket, spec.RestoreFrom.Snapshot = bucket, oldSnapshot
	})
	pairs := map[pki.Purpose]pki.Pair{}
	for _, purpose := range []pki.Purpose{pki.KubernetesCA, pki.FrontProxyCA, pki.ServiceAccount} {
		pair, err := f.reconciler.Issuer.Pair(purpose)
		require.NoError(t, err)
		pairs[purpose] = pair
	}
	f.completeStaging(snapshots.Record{Pairs: pairs})
	assert.Empty(t, f.machines())
	f.waitForRestoringMachine()
	for purpose, pair := range pairs {
		assert.Equal(t, pair, pki.PairOf(purpose, get(f, purpose.SecretName(f.cluster.Name), &corev1.Secret{})))
	}

	secret := get(f, staged.SecretName(f.cluster.Name), &corev1.Secret{})
	secret.Data[restore.Format().Key] = []byte(`{"v":99}`)
	require.NoError(t, env.Client.Update(t.Context(), secret))
	f.reconcile()
	assert.Equal(t, record.UnreadableReason, f.condition(controlplanev1.AvailableCondition).Reason)
	assert.Equal(t, secret.Data, get(f, secret.Name, &corev1.Secret{}).Data)
}
