// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"maps"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/stored"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/record"
)

func TestReconcile_LeavesNewerRecordsAlone(t *testing.T) {
	t.Parallel()
	const newer = `{"v":99}`
	f := newFixture(t).available()
	f.settleMembers(f.members(), 1)
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Replicas = new(int32(0)) })
	assertBlocked := func(key string) {
		t.Helper()
		_, err := f.tryReconcile()
		require.ErrorIs(t, err, record.ErrNewer, key)
		available := f.condition(controlplanev1.AvailableCondition, metav1.ConditionUnknown)
		assert.Equal(t, record.UnreadableReason, available.Reason)
		assert.Contains(t, available.Message, key)
		assert.EqualValues(t, 1, *f.deployment().Spec.Replicas)
	}
	for key, object := range map[string]client.Object{
		stored.Rollout.Key: f.deployment(), stored.Membership.Key: f.etcdSet(),
		stored.Volume.Key: f.etcdClaim(), stored.Inputs.Key: f.revision(),
	} {
		before := maps.Clone(object.GetAnnotations())
		env.Change(t, object, func() { object.SetAnnotations(labels.Merge(before, labels.Set{key: newer})) })
		assertBlocked(key)
		assert.Equal(t, newer, get(f, object.GetName(), object).GetAnnotations()[key])
		env.Change(t, object, func() { object.SetAnnotations(before) })
	}
	for _, key := range []string{desired.ConstraintsRecord.Key, stored.EtcdSize.Key} {
		secret := get(f, f.names().Identity(), &corev1.Secret{})
		env.Change(t, secret, func() { secret.Data[key] = []byte(newer) })
		assertBlocked(key)
		env.Change(t, secret, func() { delete(secret.Data, key) })
	}
	secret := get(f, f.names().Identity(), &corev1.Secret{})
	env.Change(t, secret, func() { secret.Data[identity.SecretKey] = []byte(newer) })
	assertBlocked(identity.SecretKey)
	env.Change(t, secret, func() { secret.Data[identity.SecretKey], secret.Data["foreign"] = []byte("{"), []byte("kept") })
	f.reconcile()
	assert.Equal(t, identity.Annotated(f.controlPlane), identity.Stored(get(f, secret.Name, secret)), "must be repaired")
	assert.Contains(t, get(f, secret.Name, &corev1.Secret{}).Data, "foreign")
	assert.Zero(t, *f.deployment().Spec.Replicas)
}
