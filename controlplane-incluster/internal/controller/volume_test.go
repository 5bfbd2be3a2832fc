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
)

const gibibyte = 1 << 30

// volume makes the claim of etcd, bound to a volume whose class lets it grow or not.
func (w *world) volume(grows bool) *corev1.PersistentVolumeClaim {
	w.t.Helper()
	class := &storagev1.StorageClass{
		ObjectMeta: metav1.ObjectMeta{Name: w.namespace}, Provisioner: "example.org/disk", AllowVolumeExpansion: &grows,
	}
	env.Create(w.t, class)
	w.t.Cleanup(func() { _ = env.Client.Delete(context.Background(), class) })
	claim := newClaim(w.names(), w.names().EtcdClaim(0))
	claim.Spec.Resources.Requests, claim.Spec.StorageClassName = sized("5Gi"), &class.Name
	env.Create(w.t, claim)
	env.ChangeStatus(w.t, claim, func() { claim.Status.Phase, claim.Status.Capacity = corev1.ClaimBound, sized("5Gi") })
	return claim
}

func sized(size string) corev1.ResourceList {
	return corev1.ResourceList{corev1.ResourceStorage: quantity(size)}
}

// quota is what the next start of etcd allows the database.
func (w *world) quota() string {
	w.t.Helper()
	for _, flag := range w.etcdSet().Spec.Template.Spec.Containers[0].Args {
		if size, found := strings.CutPrefix(flag, "--quota-backend-bytes="); found {
			return size
		}
	}
	return ""
}

// TestVolumeGrows: the quota follows the volume, whoever lets it grow, and etcd restarts once for each larger one.
func TestVolumeGrows(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	claim := w.volume(true)
	w.reconcile()
	generation := w.etcdSet().Generation
	is := func(gib int, restarts int64) {
		t.Helper()
		w.proveEtcd()
		assert.Equal(t, fmt.Sprint(gib*gibibyte), w.quota())
		assert.Equal(t, generation+restarts, w.etcdSet().Generation)
	}
	is(2, 0)

	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Storage.Etcd.Persistence.Size = quantity("10Gi") })
	is(2, 0)
	env.Get(t, claim)
	assert.Equal(t, sized("10Gi"), claim.Spec.Resources.Requests)
	w.reconcile()
	assert.Contains(t, w.is(controlplanev1.RollingOutCondition, metav1.ConditionTrue).Message, "a larger volume of etcd")
	env.ChangeStatus(t, claim, func() { claim.Status.Capacity = sized("10Gi") })
	is(4, 1)

	// Somebody edits the claim, and its driver grows the file system when the volume is mounted again.
	env.Change(t, claim, func() { claim.Spec.Resources.Requests = sized("15Gi") })
	is(4, 1)
	env.ChangeStatus(t, claim, func() {
		claim.Status.Conditions = []corev1.PersistentVolumeClaimCondition{{
			Type: corev1.PersistentVolumeClaimFileSystemResizePending, Status: corev1.ConditionTrue,
		}}
	})
	is(6, 2)
	env.ChangeStatus(t, claim, func() { claim.Status.Capacity, claim.Status.Conditions = sized("15Gi"), nil })
	is(6, 2)

	// A smaller size changes nothing, so every edit can be taken back.
	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Storage.Etcd.Persistence.Size = quantity("5Gi") })
	is(6, 2)
	w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue)
	w.runEtcd(1)
	w.reconcile()
	w.is(controlplanev1.RollingOutCondition, metav1.ConditionFalse)
}

// TestVolumeCannotGrow: that is told, and the cluster goes on.
func TestVolumeCannotGrow(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	w.volume(false)
	w.reconcile()
	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Storage.Etcd.Persistence.Size = quantity("10Gi") })
	w.reconcile()
	told := w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse)
	assert.Contains(t, told.Message, "spec.storage.etcd.persistence.size: the volume stays as it is")
	assert.Contains(t, told.Message, "allowVolumeExpansion")
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	assert.Equal(t, fmt.Sprint(2*gibibyte), w.quota())

	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Storage.Etcd.Persistence.Size = quantity("5Gi") })
	w.reconcile()
	w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue)
}

// TestEtcdGoesOneMinorAtATime: a step that cannot be made is told and changes nothing; one that is made is told as such, and
// until it is done the old image can be set again.
func TestEtcdGoesOneMinorAtATime(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	before := w.etcdSet()
	image := func() string { return w.etcdSet().Spec.Template.Spec.Containers[0].Image }
	set := func(image string) {
		w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Storage.Etcd.Image = image })
		w.proveEtcd()
	}
	set("example.org/etcd:v3.8.0")
	assert.Contains(t, w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse).Message, "v3.7 first")
	assert.Equal(t, before.Generation, w.etcdSet().Generation)

	set("example.org/etcd:v3.7.99")
	w.runEtcd(0)
	started := w.etcdSet()
	env.ChangeStatus(t, started, func() { started.Status.UpdateRevision = "b" })
	w.reconcile()
	assert.Contains(t, w.is(controlplanev1.RollingOutCondition, metav1.ConditionTrue).Message,
		"etcd, from quay.io/coreos/etcd:v3.6.14 to example.org/etcd:v3.7.99")
	set("")
	assert.Equal(t, before.Spec.Template.Spec.Containers[0].Image, image(), "an image that never served is taken back")

	set("example.org/etcd:v3.7.1")
	w.runEtcd(1)
	w.reconcile()
	set("")
	assert.Equal(t, "example.org/etcd:v3.7.1", image(), "data does not go back")
	w.runEtcd(1)
	w.reconcile()
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	require.Equal(t, "example.org/etcd:v3.7.1", w.etcdSet().Annotations["k0smotron.io/served-image"])
}

// TestDeletedClaimKeepsTheData until a person has decided: to give the volume a new claim, or to start anew.
func TestDeletedClaimKeepsTheData(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	claim := w.volume(false)
	w.reconcile()
	require.NoError(t, env.Client.Delete(t.Context(), claim))
	w.reconcile()
	env.Get(t, claim)
	told := w.is(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse)
	assert.Contains(t, told.Message, claim.Name+" is being deleted: its data are kept")

	w.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Annotations["k0smotron.io/reinitialize"] = storage
	})
	w.reconcile()
	w.gone(claim)
}
