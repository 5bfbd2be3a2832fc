// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
)

const gibibyte = 1 << 30

// volume creates a bound etcd claim and its StorageClass.
func (f *fixture) volume(expandable bool) *corev1.PersistentVolumeClaim {
	f.t.Helper()
	class := &storagev1.StorageClass{
		ObjectMeta: metav1.ObjectMeta{Name: f.namespace}, Provisioner: "example.org/disk", AllowVolumeExpansion: &expandable,
	}
	env.Create(f.t, class)
	f.t.Cleanup(func() { _ = env.Client.Delete(context.Background(), class) })
	claim := newClaim(f.names(), f.names().EtcdClaim(0))
	claim.Spec.Resources.Requests, claim.Spec.StorageClassName = sized("5Gi"), &class.Name
	env.Create(f.t, claim)
	env.ChangeStatus(f.t, claim, func() { claim.Status.Phase, claim.Status.Capacity = corev1.ClaimBound, sized("5Gi") })
	return claim
}

func sized(size string) corev1.ResourceList {
	return corev1.ResourceList{corev1.ResourceStorage: quantity(size)}
}

// quota returns etcd's --quota-backend-bytes from the pod template.
func (f *fixture) quota() string {
	f.t.Helper()
	for _, flag := range f.etcdSet().Spec.Template.Spec.Containers[0].Args {
		if size, found := strings.CutPrefix(flag, "--quota-backend-bytes="); found {
			return size
		}
	}
	return ""
}

func TestVolume_ExpansionRaisesQuotaWithOneRestart(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	claim := f.volume(true)
	f.reconcile()
	generation := f.etcdSet().Generation
	assertQuota := func(gib int, restarts int64) {
		t.Helper()
		f.passCanary()
		assert.Equal(t, fmt.Sprint(gib*gibibyte), f.quota())
		assert.Equal(t, generation+restarts, f.etcdSet().Generation)
	}
	assertQuota(2, 0)

	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Storage.Etcd.Persistence.Size = quantity("10Gi") })
	assertQuota(2, 0)
	env.Get(t, claim)
	assert.Equal(t, sized("10Gi"), claim.Spec.Resources.Requests)
	f.reconcile()
	assert.Contains(
		t,
		f.condition(controlplanev1.RollingOutCondition, metav1.ConditionTrue).Message,
		"an etcd volume expansion",
	)
	env.ChangeStatus(t, claim, func() { claim.Status.Capacity = sized("10Gi") })
	assertQuota(4, 1)

	// The user edits the claim directly, and the driver only resizes the file system at the next mount.
	env.Change(t, claim, func() { claim.Spec.Resources.Requests = sized("15Gi") })
	assertQuota(4, 1)
	env.ChangeStatus(t, claim, func() {
		claim.Status.Conditions = []corev1.PersistentVolumeClaimCondition{{
			Type: corev1.PersistentVolumeClaimFileSystemResizePending, Status: corev1.ConditionTrue,
		}}
	})
	assertQuota(6, 2)
	env.ChangeStatus(t, claim, func() { claim.Status.Capacity, claim.Status.Conditions = sized("15Gi"), nil })
	assertQuota(6, 2)

	// A smaller size is ignored, so the change can be reverted.
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Storage.Etcd.Persistence.Size = quantity("5Gi") })
	assertQuota(6, 2)
	f.condition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue)
	f.runEtcd(1)
	f.reconcile()
	f.condition(controlplanev1.RollingOutCondition, metav1.ConditionFalse)
}

func TestVolume_ReportsUnsupportedExpansion(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	f.volume(false)
	f.reconcile()
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Storage.Etcd.Persistence.Size = quantity("10Gi") })
	f.reconcile()
	condition := f.condition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse)
	assert.Contains(t, condition.Message, "spec.storage.etcd.persistence.size: cannot expand the volume")
	assert.Contains(t, condition.Message, "allowVolumeExpansion")
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	assert.Equal(t, fmt.Sprint(2*gibibyte), f.quota())

	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Storage.Etcd.Persistence.Size = quantity("5Gi") })
	f.reconcile()
	f.condition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue)
}

func TestEtcd_UpgradesOneMinorVersionAtATime(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	before := f.etcdSet()
	image := func() string { return f.etcdSet().Spec.Template.Spec.Containers[0].Image }
	set := func(image string) {
		f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Storage.Etcd.Image = image })
		f.passCanary()
	}
	set("example.org/etcd:v3.8.0")
	assert.Contains(
		t,
		f.condition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse).Message,
		"v3.7 first",
	)
	assert.Equal(t, before.Generation, f.etcdSet().Generation)

	set("example.org/etcd:v3.7.99")
	f.runEtcd(0)
	started := f.etcdSet()
	env.ChangeStatus(t, started, func() { started.Status.UpdateRevision = "b" })
	f.reconcile()
	assert.Contains(t, f.condition(controlplanev1.RollingOutCondition, metav1.ConditionTrue).Message,
		"etcd upgrade from quay.io/coreos/etcd:v3.6.14 to example.org/etcd:v3.7.99")
	set("")
	assert.Equal(t, before.Spec.Template.Spec.Containers[0].Image, image(), "a failed upgrade can be reverted")

	set("example.org/etcd:v3.7.1")
	f.runEtcd(1)
	f.reconcile()
	set("")
	assert.Equal(t, "example.org/etcd:v3.7.1", image(), "a completed upgrade cannot be reverted")
	f.runEtcd(1)
	f.reconcile()
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	require.Equal(t, "example.org/etcd:v3.7.1", stored.Rollout.Get(f.etcdSet()).ServedImage)
}

func TestVolume_DeletedClaimIsRetainedUntilReinitialize(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	claim := f.volume(false)
	f.reconcile()
	require.NoError(t, env.Client.Delete(t.Context(), claim))
	f.reconcile()
	env.Get(t, claim)
	condition := f.condition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse)
	assert.Contains(t, condition.Message, claim.Name+" is being deleted. Its data is retained")

	f.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Annotations["k0smotron.io/reinitialize"] = storage
	})
	f.reconcile()
	f.assertDeleted(claim)
}
