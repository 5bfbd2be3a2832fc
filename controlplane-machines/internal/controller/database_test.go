// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// TestDatabaseOfAnother: two clusters in one database destroy each other, so a copied manifest makes no machine.
func TestDatabaseOfAnother(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		storage string
		secret  string
	}{
		"Secret": {storage: `{"type":"kine"}`, secret: "source"},
		"Kine":   {storage: `{"type":"kine","kine":{"dataSource":"postgres://10.0.0.9/` + t.Name() + `"}}`},
		"Etcd": {storage: `{"etcd":{"externalCluster":{"endpoints":["https://10.0.0.9:2379"],"etcdPrefix":"` + t.Name() +
			`"}}}`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			stored := func(c *controlplanev1.K0sControlPlane) {
				c.Spec.K0sConfigSpec.K0s.Raw = []byte(`{"spec":{"storage":` + test.storage + `}}`)
				if test.secret != "" {
					c.Spec.K0sConfigSpec.KineDataSourceSecret = bootstrapv1.KeyReference{Name: test.secret, Key: "url"}
				}
			}
			source := func(w *world, user string) {
				env.Create(t, &corev1.Secret{
					ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "source"},
					StringData: map[string]string{"url": "postgres://" + user + ":secret@10.0.0.9/secret\n"},
				})
			}
			first := newWorld(t, stored)
			if test.secret != "" {
				first.reconcile()
				assert.Contains(t, first.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse).Message,
					"waiting for the key url in Secret source")
				assert.Empty(t, first.names())
			}
			source(first, "tiger")
			first.until("a Machine", func() bool { return ptr.Deref(first.controlPlane.Status.Replicas, 0) == 1 })
			copied := newWorld(t, stored)
			source(copied, "lion")
			for range 3 {
				copied.step()
			}
			assert.Contains(t, copied.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse).Message,
				"the database is that of K0sControlPlane "+first.namespace+"/tiger")
			assert.Empty(t, copied.names())

			first.controlPlane.Finalizers = nil
			require.NoError(t, env.Client.Update(t.Context(), first.controlPlane))
			require.NoError(t, env.Client.Delete(t.Context(), first.controlPlane))
			copied.until("a Machine", func() bool { return len(copied.names()) == 1 })
		})
	}
}

// TestDatabaseStays: a controller with another database would serve an empty cluster behind the same endpoint.
func TestDatabaseStays(t *testing.T) {
	t.Parallel()
	w := newWorld(t, func(c *controlplanev1.K0sControlPlane) {
		c.Spec.K0sConfigSpec.K0s.Raw = []byte(`{"spec":{"storage":{"type":"kine"}}}`)
		c.Spec.K0sConfigSpec.KineDataSourceSecret = bootstrapv1.KeyReference{Name: "source", Key: "url"}
	})
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "source"}}
	env.Create(t, secret)
	source := func(url string) {
		env.Change(t, secret, func() { secret.Data = map[string][]byte{"url": []byte("postgres://" + url)} })
	}
	source("tiger:first@10.0.0.9/stays")
	w.settled()

	source("tiger:first@10.0.0.10/stays")
	w.change(replicas(2))
	for range 5 {
		w.step()
	}
	assert.Len(t, w.names(), 1)
	assert.Contains(t, w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse).Message, "set them back")
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)

	source("tiger:second@10.0.0.9/stays")
	assert.Len(t, w.settled().names(), 2, "another password is no other database")

	source("tiger:second@10.0.0.10/stays")
	w.change(func(c *controlplanev1.K0sControlPlane) { delete(c.Annotations, contract.DatabaseAnnotation) })
	w.change(replicas(3))
	assert.Len(t, w.settled().names(), 3, "a person has said that the data have moved")
	assert.Contains(t, w.controlPlane.Annotations, contract.DatabaseAnnotation)
}
