// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcdclient"
	"github.com/k0smotron/k0smotron/shared/events"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// recordEvents enables Events. The returned function asserts that the Events since its last call match the patterns in
// order, and that the controller logged exactly one line for each.
func (f *fixture) recordEvents() func(patterns ...string) {
	f.reconciler.Events, f.logs = events.NewRecorder(env.Client, fieldOwner), nil
	checked := 0
	return func(patterns ...string) {
		f.t.Helper()
		all := testenv.Events(f.t, env.Client, f.controlPlane)
		require.Len(f.t, all[checked:], len(patterns), strings.Join(all[checked:], "\n"))
		require.Len(f.t, f.logs, len(all))
		for _, pattern := range patterns {
			assert.Regexp(f.t, "^"+pattern, all[checked])
			reason, _, _ := strings.Cut(all[checked], ":")
			assert.Contains(f.t, f.logs[checked], `"reason"="`+reason+`"`)
			checked++
		}
	}
}

func TestEvents_Lifecycle(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	expect := f.recordEvents()
	f.available()
	expect(append(slices.Repeat([]string{`\w+Created: `}, childCount),
		"Initialized", "SecretUpdated: .*tiger-identity", "ClusterConfigApplied")...)

	f.volume(false)
	f.settle()
	expect() // A healthy control plane emits nothing.

	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Version = "v1.36.4+k0s.0" })
	f.settle()
	expect("SecretCreated", "RolloutStarted: .*v1.36.4", "RolloutCompleted: .*v1.36.4")

	f.step(pki.LeafValidity * 3 / 4)
	f.settle()
	expect("CertificateRenewed: .*tiger-etcd-server", "SecretCreated", "RolloutStarted: .*renewed",
		"CertificateRenewed: .*tiger-kubeconfig", "RolloutCompleted")

	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Storage.Etcd.Image = "example.org/etcd:v3.6.14" })
	f.passCanary()
	f.settle()
	expect("DeploymentCreated: .*canary", "EtcdMemberRestarted: .*tiger-etcd-0", "DeploymentDeleted: .*canary")

	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Replicas = new(int32(0)) })
	f.reconcile()
	f.runDeployment(0)
	f.reconcile()
	expect(
		"SecretUpdated: .*tiger-identity",
		"Scaled: .*Deployment .*spec.replicas is 0",
		"Scaled: .*StatefulSet tiger-etcd to 0",
	)

	f.deleteCluster()
	f.reconcile()
	expect(append(deletionEvents(), "PersistentVolumeClaimDeleted")...)
}

// deletionEvents returns the Events for the workloads, the revision, the identity and the four key pairs.
func deletionEvents() []string {
	return append(
		[]string{"DeploymentDeleted", "SecretDeleted", "StatefulSetDeleted"},
		slices.Repeat([]string{"SecretDeleted"}, 5)...)
}

func TestEvents_EtcdMemberReplacement(t *testing.T) {
	t.Parallel()
	f, members := threeMembers(t)
	expect := f.recordEvents()
	f.settleMembers(members, 3)
	expect()

	pod := get(f, f.names().EtcdMember(1), &corev1.Pod{})
	env.ChangeStatus(t, pod, func() { pod.Status.Conditions[0].Status = corev1.ConditionFalse })
	f.step(10 * time.Minute)
	f.settleMembers(members, 3)
	expect("PodDisruptionBudgetUpdated: .*3 of 3", "EtcdMemberRemoved: .*has been down.*tiger-etcd-1-0",
		"PodDisruptionBudgetUpdated: .*2 of 2", "Scaled: .*tiger-etcd-1 to 0",
		"EtcdMemberAdded: .*tiger-etcd-3-0", "StatefulSetCreated: .*tiger-etcd-3",
		"PersistentVolumeClaimDeleted: .*data-tiger-etcd-1-0: .*removed from etcd", "StatefulSetDeleted: .*tiger-etcd-1",
		"PodDisruptionBudgetUpdated: .*2 of 3.*not ready$", "EtcdMemberPromoted: .*tiger-etcd-3-0",
		"PodDisruptionBudgetUpdated: .*2 of 3 etcd pods must remain available$")
}

func TestEvents_Restore(t *testing.T) {
	t.Parallel()
	f := newFixture(t, inBucket).available()
	f.ensureEmptyBucketSecret()
	f.volume(false)
	f.runEtcd(0)
	f.reconcile()
	f.step(time.Hour)
	f.reconcileBackups()
	expect := f.recordEvents()
	f.requestRestore("outage", "tiger/1.db")
	for range 6 {
		f.reconcile()
	}
	expect(
		"RestoreAccepted",
		"PersistentVolumeClaimCreated: .*tiger/1.db",
		"StatefulSetCreated",
		"EtcdMemberStopped",
		"Scaled: .*tiger-etcd to 0",
	)

	f.removePod(f.names().EtcdMember(0))
	f.reconcile()
	f.completeRestoreJob()
	for range 3 {
		f.reconcile()
	}
	expect("JobCreated: .*tiger/1.db", "SnapshotRestored: .*tiger/1.db", "Scaled: .*tiger-etcd-1 to 1")
}

func TestEvents_UnconfirmedMembershipChange(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	members := f.members()
	f.runMembers(members)
	f.recordEvents()
	members.changeErr = etcdclient.ErrUnconfirmed
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Storage.Etcd.Replicas = new(int32(3)) })
	f.reconcile()
	recorded := strings.Join(testenv.Events(t, env.Client, f.controlPlane), "\n")
	assert.Regexp(t, "EtcdChangeUnconfirmed: .*Add for member .*tiger-etcd-1", recorded)
	assert.NotContains(t, recorded, "EtcdMemberAdded")
}
