// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"maps"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// copyTo creates an object in the namespace of target, as a backup tool would restore it.
func copyTo(target *fixture, object client.Object) {
	target.t.Helper()
	object.SetNamespace(target.namespace)
	object.SetUID("")
	object.SetResourceVersion("")
	object.SetOwnerReferences(nil)
	env.Create(target.t, object)
}

func (f *fixture) adminKubeconfig() kubeconfig.Content {
	f.t.Helper()
	content, err := kubeconfig.Parse(f.secret("kubeconfig").Data[kubeconfig.SecretKey])
	require.NoError(f.t, err)
	return content
}

func TestCopy_IsBlockedAndLosesItsKubeconfig(t *testing.T) {
	t.Parallel()
	original := newFixture(t).available()
	annotate := func(f *fixture) {
		f.change(func(c *controlplanev1.K0smotronControlPlane) {
			c.Annotations = maps.Clone(original.controlPlane.Annotations)
		})
	}
	for name, tc := range map[string]struct {
		restore func(*fixture)
		reason  string
	}{
		"Annotation":     {annotate, controlplanev1.CopiedReason},
		"IdentitySecret": {func(f *fixture) { copyTo(f, original.secret("identity")) }, controlplanev1.CopiedReason},
		"Revision":       {func(f *fixture) { copyTo(f, original.revision()) }, controlplanev1.CopiedReason},
		"StatefulSet":    {func(f *fixture) { copyTo(f, original.etcdSet()) }, controlplanev1.CopiedReason},
		"Paused":         {func(f *fixture) { env.Change(t, f.cluster, func() { f.cluster.Spec.Paused = new(true) }) }, ""},
		"NoCluster":      {func(f *fixture) { require.NoError(t, env.Client.Delete(t.Context(), f.cluster)) }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, copied := newFixture(t), original.secret("kubeconfig")
			copyTo(f, copied)
			tc.restore(f)
			before := f.versions()
			f.reconcile()
			assert.Len(t, f.versions(), len(before)-1, "nothing may be created")
			assert.True(t, apierrors.IsNotFound(env.Client.Get(t.Context(), client.ObjectKeyFromObject(copied), copied)))
			assert.Zero(t, f.workload.probeReads)
			if tc.reason != "" {
				assert.Equal(t, tc.reason, f.condition(controlplanev1.AvailableCondition, metav1.ConditionFalse).Reason)
			}
		})
	}
}

func TestEndpoint_ConflictRedirectsKubeconfig(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	endpoint := f.adminKubeconfig().Server
	f.workload.respond(0, workload.OtherControlPlane)
	f.reconcile()
	condition := f.condition(controlplanev1.AvailableCondition, metav1.ConditionFalse)
	assert.Equal(t, controlplanev1.EndpointConflictReason, condition.Reason)

	f.workload.respond(0, "") // The manager restarts.
	f.reconcile()
	assert.Equal(t, "https://"+f.names().Service()+"."+f.namespace+".svc:30443", f.adminKubeconfig().Server)
	assert.Equal(t, endpoint, f.workload.target.Server)

	f.workload.up()
	f.reconcile()
	assert.Equal(t, endpoint, f.adminKubeconfig().Server)
}

func TestKine_RejectsChangeToDatabaseOfOtherCluster(t *testing.T) {
	t.Parallel()
	victim, f := newFixture(t, kine), newFixture(t, kine)
	victim.dataSource(victim.databaseURL())
	victim.bringUpWithoutEtcd()
	secret := f.dataSource(f.databaseURL())
	f.bringUpWithoutEtcd()
	revision := f.revision().Name
	env.Change(t, secret, func() { secret.Data[controlplanev1.KineDataSourceKey] = []byte(victim.databaseURL()) })
	f.reconcile()
	assert.Contains(t, f.condition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse).Message,
		"already uses this database")
	assert.Equal(t, revision, f.revision().Name)
	victim.reconcile()
	victim.condition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionTrue)
}
