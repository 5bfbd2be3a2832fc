// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"cmp"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/controller"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/instance"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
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

// accepts reports whether the API server of the desired revision would authenticate a kubeconfig.
func (f *fixture) accepts(content kubeconfig.Content) bool {
	f.t.Helper()
	roots := x509.NewCertPool()
	require.True(f.t, roots.AppendCertsFromPEM(f.revision().Data["client-ca.crt"]))
	leaf, err := pki.ParseCertificate(content.Client.Cert)
	require.NoError(f.t, err)
	_, err = leaf.Verify(x509.VerifyOptions{Roots: roots, CurrentTime: f.clock.Now(), KeyUsages: leaf.ExtKeyUsage})
	return err == nil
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

func TestCopy_PodsOnlyStartInTheirNamespace(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	for _, pod := range []corev1.PodSpec{f.deployment().Spec.Template.Spec, f.etcdSet().Spec.Template.Spec} {
		startIn := func(namespace string) error {
			return instance.CheckNamespace(func(name string) string {
				variables := pod.InitContainers[0].Env
				variable := variables[slices.IndexFunc(variables, func(v corev1.EnvVar) bool { return v.Name == name })]
				return cmp.Or(variable.Value, namespace)
			})
		}
		require.NoError(t, startIn(f.namespace))
		assert.ErrorContains(t, startIn("drill"), "copied from another namespace")
	}
}

func TestKubeconfig_IsRejectedByClusterWithSameCA(t *testing.T) {
	t.Parallel()
	original, clone := newFixture(t).available(), newFixture(t)
	copyTo(clone, original.secret("ca"))
	clone.available()
	require.Equal(t, original.adminKubeconfig().CA, clone.adminKubeconfig().CA)
	assert.True(t, original.accepts(original.adminKubeconfig()))
	assert.False(t, original.accepts(clone.adminKubeconfig()))
	assert.False(t, clone.accepts(original.adminKubeconfig()))
}

func TestKubeconfig_NewGenerationRevokesAfterRollout(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	before := f.adminKubeconfig()
	assert.Empty(t, f.condition(controlplanev1.RollingOutCondition, metav1.ConditionFalse).Message)
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.KubeconfigGeneration = 2 })
	f.reconcile()
	assert.Equal(t, before, f.adminKubeconfig(), "the old pod is still serving")
	f.runK0s(1)
	f.reconcile()
	assert.False(t, f.accepts(before))
	assert.True(t, f.accepts(f.adminKubeconfig()))
}

func TestKubeconfig_UsesClusterCAWithUsersClientCAs(t *testing.T) {
	t.Parallel()
	f := newFixture(
		t,
		k0sConfig(`{"spec":{"api":{"extraArgs":{"client-ca-file":"/var/lib/k0s/pki/ca.crt"}}}}`),
	).available()
	leaf, err := pki.ParseCertificate(f.adminKubeconfig().Client.Cert)
	require.NoError(t, err)
	assert.Equal(t, pki.KubernetesCA.CommonName(), leaf.Issuer.CommonName)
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

func TestKubeconfig_AvoidsEndpointAfterRestore(t *testing.T) {
	t.Parallel()
	f := newFixture(t).available()
	before := f.adminKubeconfig()
	f.runK0s(0)
	f.workload.respond(0, "")
	f.reconcile()
	assert.Equal(t, before, f.adminKubeconfig(), "an outage must not change the kubeconfig")
	env.ChangeStatus(t, f.controlPlane, func() { f.controlPlane.Status.Initialization.ControlPlaneInitialized = nil })
	f.reconcile()
	assert.Contains(t, f.adminKubeconfig().Server, ".svc:")
	assert.True(t, f.accepts(before))
}

func TestProber_SendsNoRequestToOtherControlPlane(t *testing.T) {
	t.Parallel()
	issuer := pki.Issuer{Clock: clock.RealClock{}, Random: rand.Reader}
	ca, err := pki.ParseCA(newPair(t, pki.KubernetesCA, time.Now()))
	require.NoError(t, err)
	pair, err := issuer.Issue(ca, pki.EtcdServer("127.0.0.1", instance.PodSAN("original")))
	require.NoError(t, err)
	serving, err := tls.X509KeyPair(pair.Cert, pair.Key)
	require.NoError(t, err)
	var received atomic.Int32
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		received.Add(1)
		_, _ = w.Write([]byte("{}"))
	}))
	server.TLS = &tls.Config{Certificates: []tls.Certificate{serving}}
	server.StartTLS()
	t.Cleanup(server.Close)
	config, err := kubeconfig.Build(issuer, ca, kubeconfig.Admin{Cluster: "tiger", Server: "https://tiger-api.invalid"})
	require.NoError(t, err)

	prober, _ := startProber(t)
	target := controller.ProbeTarget{Kubeconfig: config, Server: server.URL, Pods: []string{"copy"}}
	require.Eventually(t, func() bool { return prober.Latest(target).Conflict() }, watchTimeout, 10*time.Millisecond)
	_, err = prober.ApplyConfig(t.Context(), target, testenv.ClusterConfig(nil))
	require.ErrorContains(t, err, workload.OtherControlPlane)
	assert.Zero(t, received.Load())

	target.Pods = []string{"original"}
	require.Eventually(t, func() bool { return prober.Latest(target).OK() }, watchTimeout, 10*time.Millisecond)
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
