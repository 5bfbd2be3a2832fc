// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/identity"
)

func TestReconcile_RejectsSharedDatabase(t *testing.T) {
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
			source := func(f *fixture, user string) {
				env.Create(t, &corev1.Secret{
					ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "source"},
					StringData: map[string]string{"url": "postgres://" + user + ":secret@10.0.0.9/secret\n"},
				})
			}
			first := newFixture(t, stored)
			if test.secret != "" {
				first.reconcile()
				assert.Contains(
					t,
					first.requireCondition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse).Message,
					"Waiting for key url in Secret source",
				)
				assert.Empty(t, first.names())
			}
			source(first, "tiger")
			first.until("a Machine", func() bool { return ptr.Deref(first.controlPlane.Status.Replicas, 0) == 1 })
			copied := newFixture(t, stored)
			source(copied, "lion")
			for range 3 {
				copied.step()
			}
			assert.Contains(
				t,
				copied.requireCondition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse).Message,
				"already used by K0sControlPlane "+first.namespace+"/tiger",
			)
			assert.Empty(t, copied.names())

			first.controlPlane.Finalizers = nil
			require.NoError(t, env.Client.Update(t.Context(), first.controlPlane))
			first.deleteCluster()
			copied.until("a Machine", func() bool { return len(copied.names()) == 1 })
		})
	}
}

func TestReconcile_BlocksDatabaseChange(t *testing.T) {
	t.Parallel()
	f := newFixture(t, func(c *controlplanev1.K0sControlPlane) {
		c.Spec.K0sConfigSpec.K0s.Raw = []byte(`{"spec":{"storage":{"type":"kine"}}}`)
		c.Spec.K0sConfigSpec.KineDataSourceSecret = bootstrapv1.KeyReference{Name: "source", Key: "url"}
	})
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "source"}}
	env.Create(t, secret)
	source := func(url string) {
		env.Change(t, secret, func() { secret.Data = map[string][]byte{"url": []byte("postgres://" + url)} })
	}
	source("tiger:first@10.0.0.9/stays")
	f.settled()

	source("tiger:first@10.0.0.10/stays")
	f.change(replicas(2))
	for range 5 {
		f.step()
	}
	assert.Len(t, f.names(), 1)
	assert.Contains(
		t,
		f.requireCondition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse).Message,
		"revert the change",
	)
	f.requireCondition(controlplanev1.AvailableCondition, metav1.ConditionTrue)

	source("tiger:second@10.0.0.9/stays")
	assert.Len(t, f.settled().names(), 2, "a password change is allowed")

	source("tiger:second@10.0.0.10/stays")
	f.step()
	_, token, _ := strings.Cut(f.condition(controlplanev1.ConfigurationAppliedCondition).Message, "(token ")
	token, _, _ = strings.Cut(token, ")")
	f.change(func(c *controlplanev1.K0sControlPlane) { c.Annotations[controlplanev1.AcceptChangeAnnotation] = token })
	f.change(replicas(3))
	assert.Len(t, f.settled().names(), 3, "the annotation confirms the move")
	assert.Equal(t, token, identity.Annotated(f.controlPlane).Database)

	source("tiger:second@10.0.0.11/stays")
	f.step()
	f.requireCondition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse)
}
