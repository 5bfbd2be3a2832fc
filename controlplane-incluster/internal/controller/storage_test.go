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
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
)

// source is a database of the world's own.
func (w *world) source() string { return "postgres://user:password@database:5432/" + w.namespace }

func kine(c *controlplanev1.K0smotronControlPlane) {
	c.Spec.Storage.Type = controlplanev1.StorageTypeKine
	c.Spec.Storage.Kine.DataSourceSecretName = "database"
}

func (w *world) dataSource(url string) *corev1.Secret {
	w.t.Helper()
	secret := &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "database"},
		Data:       map[string][]byte{controlplanev1.KineDataSourceKey: []byte(url)},
	}
	env.Create(w.t, secret)
	return secret
}

func TestKine(t *testing.T) {
	t.Parallel()
	w := newWorld(t, kine)

	w.reconcile()
	condition := w.is(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse)
	assert.Contains(t, condition.Message, "Secret database named in spec.storage.kine.dataSourceSecretName")

	secret := w.dataSource("")
	w.reconcile()
	condition = w.is(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse)
	assert.Contains(t, condition.Message, controlplanev1.KineDataSourceKey)

	// With these everything would be in the pod, or its log would tell the password.
	for url, problem := range map[string]string{
		"sqlite:///data/tiger.db": "is a local file", "postgres://user:hunter2/%@database/tiger": "not a valid URL",
	} {
		env.Get(t, secret)
		secret.Data[controlplanev1.KineDataSourceKey] = []byte(url)
		require.NoError(t, env.Client.Update(t.Context(), secret))
		w.reconcile()
		condition = w.is(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse)
		assert.Contains(t, condition.Message, problem)
		assert.NotContains(t, condition.Message, "hunter2")
	}

	env.Get(t, secret)
	secret.Data[controlplanev1.KineDataSourceKey] = []byte(w.source())
	require.NoError(t, env.Client.Update(t.Context(), secret))
	w.reconcile()
	w.giveAddress()
	w.reconcile()
	assert.Contains(t, string(w.revision().Data["k0s.yaml"]), w.source())
	env.Get(t, secret)
	assert.Equal(t, w.cluster.Name, secret.Labels[clusterv1.ClusterNameLabel], "so that its changes are seen")
	assert.Empty(t, secret.OwnerReferences)

	w.hosted.up()
	w.runK0s(1)
	w.reconcile()
	w.reconcile()
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	sets := &appsv1.StatefulSetList{}
	require.NoError(t, env.Client.List(t.Context(), sets, inNamespace(w)))
	assert.Empty(t, sets.Items, "no etcd")

	// Another password restarts the pod.
	before := w.deployment().Generation
	env.Get(t, secret)
	secret.Data[controlplanev1.KineDataSourceKey] = []byte(w.source() + "?sslmode=require")
	require.NoError(t, env.Client.Update(t.Context(), secret))
	w.reconcile()
	assert.Greater(t, w.deployment().Generation, before)
}

// TestExternalEtcd: it runs elsewhere, and whoever runs it issues the certificate.
func TestExternalEtcd(t *testing.T) {
	t.Parallel()
	w := newWorld(t, func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.Storage.Type = controlplanev1.StorageTypeExternal
		c.Spec.Storage.External = controlplanev1.ExternalEtcdSpec{
			Endpoints:  []string{"https://etcd:2379"},
			SecretName: "etcd-client",
		}
	})
	w.reconcile()
	told := w.is(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse)
	assert.Contains(t, told.Message, "create it with the keys ca.crt, tls.crt and tls.key")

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
		ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace, Name: "etcd-client"}, Data: issue(),
	}
	delete(secret.Data, "tls.key")
	env.Create(t, secret)
	w.reconcile()
	told = w.is(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse)
	assert.Contains(t, told.Message, "tls.crt and tls.key must be")

	renew := func() {
		env.Get(t, secret)
		secret.Data = issue()
		require.NoError(t, env.Client.Update(t.Context(), secret))
		w.reconcile()
	}
	renew()
	w.giveAddress()
	w.reconcile()
	revision := w.revision()
	assert.Contains(t, string(revision.Data["k0s.yaml"]), "etcdPrefix: /"+w.namespace+"/"+w.cluster.Name)
	assert.Equal(t, secret.Data["tls.crt"], revision.Data["apiserver-etcd-client.crt"])
	claim := w.deployment().Spec.Template.Spec.InitContainers[1]
	assert.Contains(t, claim.Args, "--prefix=/"+w.namespace+"/"+w.cluster.Name)
	w.hosted.up()
	w.runK0s(1)
	w.reconcile()
	w.reconcile()
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	assert.Empty(t, w.etcdSets(), "no etcd")

	renew()
	assert.Equal(
		t,
		secret.Data["tls.crt"],
		w.revision().Data["apiserver-etcd-client.crt"],
		"a new certificate is rolled out",
	)
	assert.Contains(t, string(w.revision().Data["k0s.yaml"]), "etcdPrefix: /"+w.namespace+"/"+w.cluster.Name)
}

// TestOneDatabaseForTwo: the second cluster in a database is not started, also when it gets there with another password.
func TestOneDatabaseForTwo(t *testing.T) {
	t.Parallel()
	first, second := newWorld(t, kine), newWorld(t, kine)
	first.dataSource(first.source())
	first.comesUpWithoutEtcd()
	secret := second.dataSource("postgres://another:one@database:5432/" + first.namespace)
	second.reconcile()
	second.giveAddress()
	second.reconcile()
	message := second.is(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse).Message
	assert.Contains(t, message, "control plane "+first.namespace+"/"+first.controlPlane.Name)
	deployments := &appsv1.DeploymentList{}
	require.NoError(t, env.Client.List(t.Context(), deployments, inNamespace(second)))
	assert.Empty(t, deployments.Items)
	first.reconcile()
	first.is(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionTrue)

	env.Get(t, secret)
	secret.Data[controlplanev1.KineDataSourceKey] = []byte(second.source())
	require.NoError(t, env.Client.Update(t.Context(), secret))
	second.comesUpWithoutEtcd()
}

// TestEtcdIsIndependent: another k0s release does not restart etcd.
func TestEtcdIsIndependent(t *testing.T) {
	t.Parallel()
	w := newWorld(t, func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Version = "v1.35.7+k0s.0" }).available()
	etcd, revision := w.etcdSet(), w.revision()

	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Version = "v1.36.3+k0s.2" })
	w.reconcile()
	assert.Equal(t, etcd.Generation, w.etcdSet().Generation)
	assert.NotEqual(t, revision.Name, w.revision().Name)
	w.is(controlplanev1.RollingOutCondition, metav1.ConditionTrue)
	assert.Equal(t, "v1.35.7+k0s.0", w.controlPlane.Status.Version, "what runs, not what is wanted")
	assert.Equal(t, int32(0), *w.controlPlane.Status.UpToDateReplicas)

	w.runK0s(1)
	w.reconcile()
	assert.Equal(t, "v1.36.3+k0s.2", w.controlPlane.Status.Version)

	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Storage.Etcd.Image = "example.org/etcd:v3.6.14" })
	w.proveEtcd()
	assert.Greater(t, w.etcdSet().Generation, etcd.Generation, "its own settings restart it")
}

// TestLostData: an etcd that finds its volume empty says so, and its words are in the condition. A control plane that was
// moved or restored knows what data it must find.
func TestLostData(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	assert.Equal(t, storage, string(w.secret("identity").Data["storage"]))
	w.runEtcd(0)
	pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{
		Namespace: w.namespace, Name: w.names().EtcdMember(0), Labels: w.etcdSet().Spec.Template.Labels,
	}}
	pod.Spec = *w.etcdSet().Spec.Template.Spec.DeepCopy()
	pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: "data"})
	require.NoError(t, env.Client.Create(t.Context(), pod))
	pod.Status.InitContainerStatuses = []corev1.ContainerStatus{{Name: "check-data", State: corev1.ContainerState{
		Terminated: &corev1.ContainerStateTerminated{ExitCode: 1, Message: "Error: the volume of etcd is empty\n"},
	}}}
	require.NoError(t, env.Client.Status().Update(t.Context(), pod))
	w.reconcile()
	told := w.is(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionFalse)
	assert.Contains(t, told.Message, "container check-data ended with exit code 1: the volume of etcd is empty")

	// Whatever is lost of the record, the other copy brings it back.
	require.NoError(t, env.Client.Delete(t.Context(), w.secret("identity")))
	w.reconcile()
	assert.Equal(t, storage, string(w.secret("identity").Data["storage"]))
	w.change(func(c *controlplanev1.K0smotronControlPlane) { c.Annotations = nil })
	w.reconcile()
	assert.Equal(t, storage, string(w.secret("identity").Data["storage"]))
	assert.Contains(t, w.controlPlane.Annotations["k0smotron.io/identity"], storage)
}

// TestNewStart: the documented act gives up the data, and the new cluster gets the configuration that the old one had.
func TestNewStart(t *testing.T) {
	t.Parallel()
	w := newWorld(t, k0sConfig(`{"spec":{"telemetry":{"enabled":false}}}`)).available()
	require.Len(t, w.hosted.applied, 1)

	w.hosted.says(0, "the request to the API server timed out")
	w.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Annotations[contract.ReinitializeAnnotation] = storage
	})
	w.reconcile()
	assert.NotContains(t, w.secret("identity").Data, desired.KeyStorage, "etcd may start without data")
	w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionUnknown)

	w.hosted.up()
	w.hosted.answer.Storage = "another"
	w.reconcile()
	w.reconcile()
	require.Len(t, w.hosted.applied, 2)
	assert.Empty(t, cmp.Diff(w.hosted.applied[0], w.hosted.applied[1]))
	w.reconcile()
	w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue)
	assert.Equal(t, "another", string(w.secret("identity").Data["storage"]))
}

// TestNewStartAtOnce: what the API server has said before its etcd was lost does not bring the data back.
func TestNewStartAtOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	w.runEtcd(0)
	w.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Annotations[contract.ReinitializeAnnotation] = storage
	})
	w.reconcile()
	w.reconcile()
	assert.Contains(t, w.controlPlane.Annotations, contract.ReinitializeAnnotation)
	assert.NotContains(t, w.secret("identity").Data, desired.KeyStorage)
}

// TestNewStartIsOver: when the data that were given up are back, they are protected as before.
func TestNewStartIsOver(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	w.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Annotations[contract.ReinitializeAnnotation] = storage
	})
	w.reconcile()
	w.reconcile()
	assert.NotContains(t, w.controlPlane.Annotations, contract.ReinitializeAnnotation)
	assert.Equal(t, storage, string(w.secret("identity").Data["storage"]))
}

func TestVersionForms(t *testing.T) {
	t.Parallel()
	cases := map[string]struct{ version, image, want string }{
		"WithBuild":             {version: "v1.36.3+k0s.2", want: "v1.36.3+k0s.2"},
		"WithoutBuild":          {version: "v1.36.3+k0s", want: "v1.36.3+k0s"},
		"Plain":                 {version: "v1.36.3", want: "v1.36.3"},
		"OfImageTag":            {version: "v1.36.3-k0s.2", want: "v1.36.3-k0s.2"},
		"OtherBuildUnmentioned": {version: "v1.36.3+k0s", image: "example.org/k0s:v1.36.3-k0s.2", want: "v1.36.3+k0s"},
		"OtherBuildMentioned":   {version: "v1.36.3+k0s.1", image: "example.org/k0s:v1.36.3-k0s.2", want: "v1.36.3+k0s.2"},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, func(c *controlplanev1.K0smotronControlPlane) {
				c.Spec.Version, c.Spec.Image = tc.version, tc.image
			}).available()
			assert.Equal(t, tc.want, w.controlPlane.Status.Version)
		})
	}
}
