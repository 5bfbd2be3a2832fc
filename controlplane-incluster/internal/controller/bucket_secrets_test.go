// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
)

const tokenRejected = "Secret token contains a ServiceAccount token"

func inTokenBucket(c *controlplanev1.K0smotronControlPlane) {
	inBucket(c)
	c.Spec.Backup.Bucket.SecretName = "token"
}

func (f *fixture) createTokenSecret() {
	secret := bucketSecret(f.namespace)
	secret.Name, secret.Type = "token", corev1.SecretTypeServiceAccountToken
	secret.Annotations = map[string]string{corev1.ServiceAccountNameKey: "admin"}
	env.Create(f.t, secret)
}

func TestBucketSecret_TokenBlocksBackupAndMove(t *testing.T) {
	t.Parallel()
	f := &backupFixture{fixture: newFixture(t, inTokenBucket).available()}
	f.createTokenSecret()
	env.Create(t, newBackup(f.namespace, "first"))
	f.expect(controlplanev1.LocationUnavailableReason, tokenRejected)

	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Annotations[controlplanev1.MoveAnnotation] = "" })
	f.reconcile()
	f.runDeployment(0)
	f.reconcile()
	assert.Contains(t, f.condition(controlplanev1.AvailableCondition, metav1.ConditionFalse).Message, tokenRejected)
	assert.Empty(t, f.jobs())
	f.reconciler.Provider.AllowUnsafePatches = true
	f.reconcile()
	assert.Len(t, f.jobs(), 1)
}

func TestBucketSecret_TokenBlocksRestore(t *testing.T) {
	t.Parallel()
	for name, override := range map[string]func(*controlplanev1.K0smotronControlPlane){
		"Backup": inTokenBucket,
		"RestoreFrom": func(c *controlplanev1.K0smotronControlPlane) {
			c.Spec.RestoreFrom.ClaimName = ""
			c.Spec.RestoreFrom.Bucket = controlplanev1.BucketSpec{URL: "s3://backups", SecretName: "token"}
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, fromSnapshot, override)
			f.reconcile()
			f.assignAddress()
			f.reconcile()
			f.createTokenSecret()
			f.reconcile()
			condition := f.condition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse)
			assert.Contains(t, condition.Message, tokenRejected)
			assert.Empty(t, f.jobs())
			f.reconciler.Provider.AllowUnsafePatches = true
			f.reconcile()
			assert.Len(t, f.jobs(), 1)
		})
	}
}
