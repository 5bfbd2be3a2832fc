// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"crypto/rand"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// databaseURL returns a data source that no other test uses.
func (f *fixture) databaseURL() string {
	return "postgres://user:password@database:5432/" + f.namespace
}

func kine(c *controlplanev1.K0smotronControlPlane) {
	c.Spec.Storage.Type = controlplanev1.StorageTypeKine
	c.Spec.Storage.Kine.DataSourceSecretName = "database"
}

func (f *fixture) dataSource(url string) *corev1.Secret {
	f.t.Helper()
	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "database"},
		Data:       map[string][]byte{controlplanev1.KineDataSourceKey: []byte(url)},
	}
	env.Create(f.t, secret)
	return secret
}

func TestKine_ValidatesAndRollsOutDataSource(t *testing.T) {
	t.Parallel()
	f := newFixture(t, kine)

	f.reconcile()
	condition := f.condition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse)
	assert.Contains(t, condition.Message, "Secret database (spec.storage.kine.dataSourceSecretName)")

	secret := f.dataSource("")
	f.reconcile()
	condition = f.condition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse)
	assert.Contains(t, condition.Message, controlplanev1.KineDataSourceKey)

	// SQLite would store the data in the pod, and kine would log the password of a malformed URL.
	for url, problem := range map[string]string{
		"sqlite:///data/tiger.db": "is a local file", "postgres://user:hunter2/%@database/tiger": "not a valid URL",
	} {
		env.Get(t, secret)
		secret.Data[controlplanev1.KineDataSourceKey] = []byte(url)
		require.NoError(t, env.Client.Update(t.Context(), secret))
		f.reconcile()
		condition = f.condition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse)
		assert.Contains(t, condition.Message, problem)
		assert.NotContains(t, condition.Message, "hunter2")
	}

	env.Get(t, secret)
	secret.Data[controlplanev1.KineDataSourceKey] = []byte(f.databaseURL())
	require.NoError(t, env.Client.Update(t.Context(), secret))
	f.reconcile()
	f.assignAddress()
	f.reconcile()
	assert.Contains(t, string(f.revision().Data["k0s.yaml"]), f.databaseURL())
	env.Get(t, secret)
	assert.Equal(t, f.cluster.Name, secret.Labels[clusterv1.ClusterNameLabel], "the label is required to watch the Secret")
	assert.Empty(t, secret.OwnerReferences)

	f.workload.up()
	f.runK0s(1)
	f.reconcile()
	f.reconcile()
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	sets := &appsv1.StatefulSetList{}
	require.NoError(t, env.Client.List(t.Context(), sets, inNamespace(f)))
	assert.Empty(t, sets.Items, "no managed etcd may be created")

	// A changed data source triggers a rollout.
	before := f.deployment().Generation
	env.Get(t, secret)
	secret.Data[controlplanev1.KineDataSourceKey] = []byte(f.databaseURL() + "?sslmode=require")
	require.NoError(t, env.Client.Update(t.Context(), secret))
	f.reconcile()
	assert.Greater(t, f.deployment().Generation, before)
}

func TestExternalEtcd_ValidatesAndRollsOutCertificate(t *testing.T) {
	t.Parallel()
	f := newFixture(t, func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.Storage.Type = controlplanev1.StorageTypeExternal
		c.Spec.Storage.External = controlplanev1.ExternalEtcdSpec{
			Endpoints:  []string{"https://etcd:2379"},
			SecretName: "etcd-client",
		}
	})
	f.reconcile()
	condition := f.condition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse)
	assert.Contains(t, condition.Message, "create it with the keys ca.crt, tls.crt and tls.key")

	issuer := pki.Issuer{Clock: clock.RealClock{}, Random: rand.Reader}
	authority, err := issuer.Pair(pki.EtcdCA)
	require.NoError(t, err)
	ca, err := pki.ParseCA(authority)
	require.NoError(t, err)
	issue := func() map[string][]byte {
		pair, err := issuer.Issue(ca, pki.EtcdClient())
		require.NoError(t, err)
		return map[string][]byte{"ca.crt": authority.Cert, "tls.crt": pair.Cert, "tls.key": pair.Key}
	}
	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: f.namespace, Name: "etcd-client"}, Data: issue(),
	}
	delete(secret.Data, "tls.key")
	env.Create(t, secret)
	f.reconcile()
	condition = f.condition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse)
	assert.Contains(t, condition.Message, "tls.crt and tls.key must be")

	renew := func() {
		env.Get(t, secret)
		secret.Data = issue()
		require.NoError(t, env.Client.Update(t.Context(), secret))
		f.reconcile()
	}
	renew()
	f.assignAddress()
	f.reconcile()
	revision := f.revision()
	assert.Contains(t, string(revision.Data["k0s.yaml"]), "etcdPrefix: /"+f.namespace+"/"+f.cluster.Name)
	assert.Equal(t, secret.Data["tls.crt"], revision.Data["apiserver-etcd-client.crt"])
	claim := f.deployment().Spec.Template.Spec.InitContainers[1]
	assert.Contains(t, claim.Args, "--prefix=/"+f.namespace+"/"+f.cluster.Name)
	f.workload.up()
	f.runK0s(1)
	f.reconcile()
	f.reconcile()
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	assert.Empty(t, f.etcdSets(), "no managed etcd may be created")

	for _, warning := range []string{"the certificate can read other prefixes", ""} {
		pod := get(f, f.podName(), &corev1.Pod{})
		env.ChangeStatus(t, pod, func() {
			pod.Status.InitContainerStatuses = []corev1.ContainerStatus{{
				Name: claim.Name, State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{Message: warning}},
			}}
		})
		f.reconcile()
		condition = f.condition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionTrue)
		assert.Equal(t, warning != "", condition.Reason == controlplanev1.NotIsolatedReason, condition.Reason)
		assert.Contains(t, condition.Message, warning)
		f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	}

	renew()
	assert.Equal(
		t,
		secret.Data["tls.crt"],
		f.revision().Data["apiserver-etcd-client.crt"],
		"a new certificate is rolled out",
	)
	assert.Contains(t, string(f.revision().Data["k0s.yaml"]), "etcdPrefix: /"+f.namespace+"/"+f.cluster.Name)
}

func TestKine_RejectsSharedDatabase(t *testing.T) {
	t.Parallel()
	first, second := newFixture(t, kine), newFixture(t, kine)
	first.dataSource(first.databaseURL())
	first.bringUpWithoutEtcd()
	secret := second.dataSource("postgres://another:one@database:5432/" + first.namespace)
	second.reconcile()
	second.assignAddress()
	second.reconcile()
	message := second.condition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse).Message
	assert.Contains(t, message, "control plane "+first.namespace+"/"+first.controlPlane.Name)
	deployments := &appsv1.DeploymentList{}
	require.NoError(t, env.Client.List(t.Context(), deployments, inNamespace(second)))
	assert.Empty(t, deployments.Items)
	first.reconcile()
	first.condition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionTrue)

	env.Get(t, secret)
	secret.Data[controlplanev1.KineDataSourceKey] = []byte(second.databaseURL())
	require.NoError(t, env.Client.Update(t.Context(), secret))
	second.bringUpWithoutEtcd()
}

func TestEtcd_ReportsEmptyVolumeAndKeepsIdentity(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	assert.Equal(t, storage, string(f.secret("identity").Data["storage"]))
	f.runEtcd(0)
	pod := f.etcdPod(corev1.ConditionFalse)
	pod.Status.InitContainerStatuses = []corev1.ContainerStatus{{Name: "check-data", State: corev1.ContainerState{
		Terminated: &corev1.ContainerStateTerminated{ExitCode: 1, Message: "Error: the volume of etcd is empty\n"},
	}}}
	require.NoError(t, env.Client.Status().Update(t.Context(), pod))
	f.reconcile()
	condition := f.condition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse)
	assert.Contains(t, condition.Message, "container check-data exited with code 1: the volume of etcd is empty")

	// The annotation and the Secret each restore the other.
	require.NoError(t, env.Client.Delete(t.Context(), f.secret("identity")))
	f.reconcile()
	assert.Equal(t, storage, string(f.secret("identity").Data["storage"]))
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Annotations = nil })
	f.reconcile()
	assert.Equal(t, storage, string(f.secret("identity").Data["storage"]))
	assert.Contains(t, f.controlPlane.Annotations["k0smotron.io/identity"], storage)
}

func TestReinitialize_ReappliesClusterConfig(t *testing.T) {
	t.Parallel()
	f := newFixture(t, k0sConfig(`{"spec":{"telemetry":{"enabled":false}}}`)).available()
	require.Len(t, f.workload.applied, 1)

	f.workload.respond(0, "the request timed out")
	f.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Annotations[controlplanev1.ReinitializeAnnotation] = storage
	})
	f.reconcile()
	assert.NotContains(t, f.secret("identity").Data, desired.KeyStorage, "etcd may start without data")
	f.condition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionUnknown)

	f.workload.up()
	f.workload.result.Storage = "another"
	f.reconcile()
	f.reconcile()
	require.Len(t, f.workload.applied, 2)
	assert.Empty(t, cmp.Diff(f.workload.applied[0], f.workload.applied[1]))
	f.reconcile()
	f.condition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue)
	assert.Equal(t, "another", string(f.secret("identity").Data["storage"]))
}

func TestReinitialize_CanceledIfDataReturns(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	f.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Annotations[controlplanev1.ReinitializeAnnotation] = storage
	})
	f.reconcile()
	f.reconcile()
	assert.NotContains(t, f.controlPlane.Annotations, controlplanev1.ReinitializeAnnotation)
	assert.Equal(t, storage, string(f.secret("identity").Data["storage"]))
}
