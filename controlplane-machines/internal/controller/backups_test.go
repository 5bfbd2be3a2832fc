// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	backupv1 "github.com/k0smotron/k0smotron/shared/backup/api"
	"github.com/k0smotron/k0smotron/shared/backup/catalog"
	"github.com/k0smotron/k0smotron/shared/backup/queue"
	"github.com/k0smotron/k0smotron/shared/backup/runner"
	"github.com/k0smotron/k0smotron/shared/backup/snapshots"
	"github.com/k0smotron/k0smotron/shared/backup/steps"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/etcddb"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// runBackupJob reconciles the backups, completes the Job like a kubelet, and reconciles the result.
func (f *fixture) runBackupJob(messages map[string]string) {
	f.t.Helper()
	key := client.ObjectKeyFromObject(f.cluster)
	advance := func() {
		_, err := f.reconciler.Backups(queue.New(1)).Reconcile(f.t.Context(), ctrl.Request{NamespacedName: key})
		require.NoError(f.t, err)
	}
	advance()
	advance()
	list := &batchv1.JobList{}
	require.NoError(f.t, env.Client.List(f.t.Context(), list, client.InNamespace(f.namespace)))
	require.Len(f.t, list.Items, 1)
	job := list.Items[0]
	pod := &corev1.Pod{ObjectMeta: job.Spec.Template.ObjectMeta, Spec: job.Spec.Template.Spec}
	pod.Namespace, pod.Name = f.namespace, job.Name
	env.Create(f.t, pod)
	exit := func(containers []corev1.Container) (all []corev1.ContainerStatus) {
		for _, c := range containers {
			result := &corev1.ContainerStateTerminated{Message: messages[c.Name]}
			all = append(all, corev1.ContainerStatus{Name: c.Name, State: corev1.ContainerState{Terminated: result}})
		}
		return all
	}
	pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses = exit(
		pod.Spec.InitContainers,
	), exit(
		pod.Spec.Containers,
	)
	f.updateStatus(pod)
	advance()
	f.reconcile()
}

func TestBackups_RunWithManagerRoleInRestrictedNamespace(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	f.reconciler = f.newReconciler(env.WithRole(t, testenv.Role(t, managerRole)).Client)
	f.reconciler.Image = "example.org/manager:v1"
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: f.namespace}}
	env.Change(t, namespace, func() {
		metav1.SetMetaDataLabel(&namespace.ObjectMeta, "pod-security.kubernetes.io/enforce", "restricted")
	})
	machine := f.machines()[0]
	machine.Status.NodeRef.Name = machine.Name
	f.updateStatus(&machine)
	named := metav1.ObjectMeta{Namespace: f.namespace, Name: "first"}
	request := &controlplanev1.K0sBackup{
		ObjectMeta: named,
		Spec:       controlplanev1.K0sBackupSpec{ClusterName: f.cluster.Name},
	}
	env.Create(t, request, &corev1.Secret{ObjectMeta: named, StringData: map[string]string{steps.KeyEncryption: "key"}})
	f.change(func(c *controlplanev1.K0sControlPlane) {
		c.Spec.Backup.Bucket = backupv1.BucketSpec{URL: "s3://backups", SecretName: named.Name}
	})
	usage := etcddb.Usage{File: 2, InUse: 1, Quota: 3}
	f.runBackupJob(map[string]string{
		steps.ContainerSnapshot: snapshots.InfoFormat().Encode(snapshots.Info{Name: "a/1.db"}),
		steps.ContainerMaintain: etcddb.MaintenanceFormat().Encode(etcddb.Maintenance{Usage: usage}),
	})
	env.Get(t, request)
	assert.True(t, conditions.IsTrue(request, controlplanev1.VerifiedCondition), request.Status)
	assert.True(t, conditions.IsTrue(f.controlPlane, controlplanev1.BackedUpCondition), f.conditions())
	assert.Equal(t, "a/1.db", f.controlPlane.Status.Backup.LastVerified.Name)

	f.runBackupJob(map[string]string{
		snapshots.CommandList:   snapshots.ListingFormat().Encode(snapshots.Listing{}),
		steps.ContainerMaintain: etcddb.MaintenanceFormat().Encode(etcddb.Maintenance{Problem: "unreachable"}),
	})
	assert.Equal(t, catalog.SnapshotMissingReason, conditions.Get(f.controlPlane, controlplanev1.BackedUpCondition).Reason)
	assert.Contains(t, fmt.Sprint(testenv.Events(t, env.Client, f.controlPlane)), "Cannot maintain etcd: unreachable")
	secret, err := runner.FindCatalog(t.Context(), env.Client, client.ObjectKeyFromObject(f.cluster))
	require.NoError(t, err)
	stored, err := catalog.Read(secret)
	require.NoError(t, err)
	assert.Equal(t, usage, stored.Database.Usage, "the last known size must be retained")

	f.change(func(c *controlplanev1.K0sControlPlane) { c.Spec.Version = "v1.37.1" })
	for range 5 {
		f.step()
	}
	assert.Contains(
		t,
		conditions.Get(f.controlPlane, controlplanev1.RollingOutCondition).Message,
		"waiting for a verified backup",
	)
	require.Equal(t, []string{machine.Name}, f.names())
	f.runBackupJob(
		map[string]string{steps.ContainerSnapshot: snapshots.InfoFormat().Encode(snapshots.Info{Name: "a/2.db"})},
	)
	f.until("the upgrade", func() bool { return len(f.names()) == 2 })
}
