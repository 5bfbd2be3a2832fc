// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"bytes"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/controller"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/remote"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/remotehost"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/host"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/record"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// remoteFixture is a control plane on a second API server, which it reaches with only the published Role.
type remoteFixture struct {
	*fixture

	host       *testenv.Environment
	kubeconfig *corev1.Secret
	down       *atomic.Bool
}

func TestRemoteHost_Lifecycle(t *testing.T) {
	t.Parallel()
	testenv.RequireAPIServer(t)
	hostEnv, err := testenv.Start(testenv.Options{ReuseResponses: true})
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, hostEnv.Stop()) })
	for name, test := range map[string]func(*testing.T, remoteFixture){
		"KeepsKeysInManagementCluster":  testRemotePlacement,
		"SynchronizesReferences":        testRemoteReferences,
		"IgnoresReferencesAddedByHost":  testRemoteSecretTheft,
		"WaitsForUnreachableHost":       testRemoteOutage,
		"KeepsNewerRecord":              testRemoteNewerRecord,
		"AbandonsHost":                  testRemoteAbandon,
		"RequiresAdoptionAfterRestore":  testRemoteAdoption,
		"CopyDoesNotDeleteOriginal":     testRemoteCopyDeletion,
		"DoesNotStartOnAnotherHost":     testRemoteChangedHost,
		"ProviderOnHostKeepsVolumes":    testRemoteProviderOnHost,
		"CleansUpWithoutControlPlane":   testRemoteLateCleanup,
		"ValidatesAndRotatesKubeconfig": testRemoteKubeconfig,
	} {
		t.Run(name, func(t *testing.T) { test(t, newRemoteFixture(t, hostEnv)) })
	}
	t.Run("RoutesOnHost", func(t *testing.T) { testRemoteIngress(t, newRemoteFixture(t, hostEnv, withIngress)) })
}

func newRemoteFixture(
	t *testing.T, hostEnv *testenv.Environment, overrides ...func(*controlplanev1.K0smotronControlPlane),
) remoteFixture {
	t.Helper()
	f := remoteFixture{host: hostEnv, down: &atomic.Bool{}}
	f.fixture = newFixture(t, append(overrides, func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.RemoteHostCluster.KubeconfigRef.Name = "host"
	})...)
	user := f.meta("k0smotron-host")
	hostEnv.Create(t, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: f.namespace}},
		&rbacv1.Role{ObjectMeta: user, Rules: testenv.Role(t, "../../config/remote-host/role.yaml").Rules},
		&rbacv1.RoleBinding{
			ObjectMeta: user, RoleRef: rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "Role", Name: user.Name},
			Subjects: []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.UserKind, Name: f.namespace}},
		})
	config := rest.CopyConfig(hostEnv.Config)
	config.Impersonate.UserName = f.namespace
	target, err := url.Parse(config.Host)
	require.NoError(t, err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport, err = rest.TransportFor(config)
	require.NoError(t, err)
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if f.down.Load() {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	f.kubeconfig = &corev1.Secret{
		ObjectMeta: f.meta("host"),
		Data:       map[string][]byte{"value": host.Kubeconfig(server, "{}")},
	}
	env.Create(t, f.kubeconfig)

	pool := remote.NewPool(workload.DirectOptions{Scheme: env.Scheme}, controller.WatchedOnHost())
	pool.ProbeInterval = 200 * time.Millisecond
	t.Cleanup(func() { pool.Forget(client.ObjectKeyFromObject(f.controlPlane)) })
	f.reconciler.Hosts, f.reconciler.Management = pool, env.Client
	f.workload.up()
	f.waitForReason(controlplanev1.AvailableReason)
	f.until("the host has the identity", func() bool {
		identity := &corev1.Secret{}
		return f.onHost(f.names().Identity(), identity) && len(identity.Data[desired.KeyStorage]) > 0 &&
			conditions.IsTrue(f.controlPlane, controlplanev1.ConfigurationAppliedCondition)
	})
	return f
}

func (f remoteFixture) meta(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: f.namespace, Name: name}
}

// until reconciles and runs the host's pods. It tolerates errors, because the cache of the host lags.
func (f remoteFixture) until(what string, done func() bool) {
	f.t.Helper()
	pods := host.Host{Client: f.host.Client, Names: f.names(), Address: address}
	for deadline := time.Now().Add(2 * time.Minute); ; time.Sleep(50 * time.Millisecond) {
		_, err := f.reconcileOnce()
		if err = errors.Join(err, pods.Sync(f.t.Context())); done() {
			return
		}
		require.True(
			f.t,
			time.Now().Before(deadline),
			"waiting until %s: %v: %v",
			what,
			err,
			f.controlPlane.Status.Conditions,
		)
	}
}

func (f remoteFixture) waitForReason(reason string) (message string) {
	f.t.Helper()
	available := func() *metav1.Condition { return conditions.Get(f.controlPlane, controlplanev1.AvailableCondition) }
	f.until("the reason is "+reason, func() bool { return available() != nil && available().Reason == reason })
	return available().Message
}

func (f remoteFixture) has(c client.Client, name string, object client.Object) bool {
	f.t.Helper()
	err := c.Get(f.t.Context(), client.ObjectKey{Namespace: f.namespace, Name: name}, object)
	require.NoError(f.t, client.IgnoreNotFound(err))
	return !apierrors.IsNotFound(err)
}

func (f remoteFixture) onHost(name string, object client.Object) bool {
	f.t.Helper()
	return f.has(f.host.Client, name, object) && object.GetDeletionTimestamp().IsZero()
}

func (f remoteFixture) assertOnHost(want bool) {
	f.t.Helper()
	assert.Equal(f.t, want, f.onHost(f.names().Host(), &corev1.ConfigMap{}), "owner")
	assert.Equal(f.t, want, f.onHost(f.names().Deployment(), &appsv1.Deployment{}), "Deployment")
	assert.Equal(f.t, want, f.onHost(f.names().EtcdClaim(0), &corev1.PersistentVolumeClaim{}), "claim")
}

func (f remoteFixture) startDeletion() {
	f.t.Helper()
	env.Change(f.t, f.cluster, func() { f.cluster.Finalizers = []string{"example.org/deleting"} })
	require.NoError(f.t, env.Client.Delete(f.t.Context(), f.cluster))
	require.NoError(f.t, env.Client.Delete(f.t.Context(), f.controlPlane))
}

func (f remoteFixture) waitForDeletion() {
	f.t.Helper()
	f.until("the control plane is gone", func() bool {
		return !f.has(env.Client, f.controlPlane.Name, &controlplanev1.K0smotronControlPlane{})
	})
}

func (f remoteFixture) setAnnotation(key, value string) {
	f.t.Helper()
	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Annotations[key] = value })
}

func (f remoteFixture) assignToOtherCluster() string {
	f.t.Helper()
	owner := &corev1.ConfigMap{ObjectMeta: f.meta(f.names().Host())}
	f.host.Change(f.t, owner, func() { owner.Data[state.KeyHostCluster] = "other" })
	return f.waitForReason(controlplanev1.HostMismatchReason)
}

func testRemotePlacement(t *testing.T, f remoteFixture) {
	t.Helper()
	deployment := &appsv1.Deployment{}
	assert.False(t, f.has(env.Client, f.names().Deployment(), deployment))
	require.True(t, f.onHost(f.names().Deployment(), deployment))
	require.Len(t, deployment.OwnerReferences, 1)
	assert.True(t, f.names().IsHostOwner(deployment.OwnerReferences[0]))
	secrets := &corev1.SecretList{}
	require.NoError(t, f.host.Client.List(t.Context(), secrets, client.InNamespace(f.namespace)))
	names := make([]string, 0, len(secrets.Items))
	for _, secret := range secrets.Items {
		names = append(names, secret.Name)
	}
	assert.ElementsMatch(t, names,
		[]string{f.names().Identity(), f.names().EtcdServer(), desired.RevisionName(deployment.Spec.Template.Spec)})
	assert.NotEmpty(t, f.secret("ca").Data)
	assert.NotContains(t, f.controlPlane.Annotations, contract.BlockMoveAnnotation)
	assert.NotNil(t, f.workload.target.DialEtcd)
}

func testRemoteReferences(t *testing.T, f remoteFixture) {
	t.Helper()
	pull := testenv.Secret(f.namespace, "pull", map[string]string{"a": "first"})
	env.Create(t, pull, testenv.Secret(f.namespace, "local", map[string]string{"a": "management"}),
		&corev1.ConfigMap{ObjectMeta: f.meta("patched")})
	f.host.Create(t, testenv.Secret(f.namespace, "local", map[string]string{"a": "host"}))
	f.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.Backup.Bucket = controlplanev1.BucketSpec{URL: "s3://a", SecretName: "pull"}
		c.Spec.ImagePullSecrets = []corev1.LocalObjectReference{{Name: "local"}}
		c.Spec.Patches = []controlplanev1.Patch{{
			Target: controlplanev1.PatchTarget{Kind: "Deployment", Component: "control-plane"},
			Patch: controlplanev1.PatchContent{
				Type: "strategic", Content: `{spec: {template: {spec: {volumes: [{name: a, configMap: {name: patched}}]}}}}`,
			},
		}}
	})
	copied := &corev1.Secret{}
	f.until(
		"the objects are copied",
		func() bool { return f.onHost("pull", copied) && f.onHost("patched", &corev1.ConfigMap{}) },
	)
	env.Change(t, pull, func() { pull.Data["a"] = []byte("second") })
	f.until("the copy is updated", func() bool { return f.onHost("pull", copied) && string(copied.Data["a"]) == "second" })

	other := metav1.OwnerReference{APIVersion: "v1", Kind: "ConfigMap", Name: "other-remote-host", UID: "other"}
	f.host.Change(t, copied, func() { copied.OwnerReferences = append(copied.OwnerReferences, other) })
	f.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.Patches, c.Spec.Backup = nil, controlplanev1.BackupSpec{}
	})
	f.until("the unused copy is deleted", func() bool { return !f.onHost("patched", &corev1.ConfigMap{}) })
	require.True(t, f.onHost("pull", copied), "another cluster uses the copy")
	assert.Equal(t, []metav1.OwnerReference{other}, copied.OwnerReferences)
	require.True(t, f.onHost("local", copied))
	assert.Equal(t, "host", string(copied.Data["a"]))

	f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.ImagePullSecrets[0].Name = "pull" })
	f.until("the copy of another management cluster is reported", func() bool {
		return strings.Contains(conditions.Get(f.controlPlane, controlplanev1.ConfigurationAppliedCondition).Message,
			"Secret pull already exists")
	})
}

func testRemoteSecretTheft(t *testing.T, f remoteFixture) {
	t.Helper()
	env.Create(t, testenv.Secret(f.namespace, "cloud", map[string]string{"a": "b"}))
	pod := &corev1.Pod{}
	require.True(t, f.onHost(f.names().Deployment(), pod))
	pod.ObjectMeta = metav1.ObjectMeta{Namespace: f.namespace, Name: "forged", Labels: pod.Labels}
	pod.Spec.ImagePullSecrets = []corev1.LocalObjectReference{{Name: "cloud"}}
	require.NoError(t, f.host.Client.Create(t.Context(), pod))
	f.until("the pod is observed", func() bool { return *f.controlPlane.Status.Replicas == 2 })
	assert.False(t, f.onHost("cloud", &corev1.Secret{}))
}

func testRemoteOutage(t *testing.T, f remoteFixture) {
	t.Helper()
	f.down.Store(true)
	assert.Contains(t, f.waitForReason(controlplanev1.HostUnreachableReason), "502")
	f.condition(controlplanev1.EtcdClusterHealthyCondition, metav1.ConditionUnknown)
	before := f.versions()
	f.step(30 * 24 * time.Hour)
	f.reconcile()
	assert.Equal(t, before, f.versions())
	f.down.Store(false)
	f.waitForReason(controlplanev1.AvailableReason)

	f.down.Store(true)
	f.startDeletion()
	require.NoError(t, env.Client.Delete(t.Context(), f.kubeconfig))
	f.waitForReason(controlplanev1.HostUnreachableReason)
	assert.Contains(
		t,
		f.condition(controlplanev1.DeletingCondition, metav1.ConditionTrue).Message,
		controlplanev1.AbandonHostAnnotation,
	)
	assert.True(t, f.secret("ca").DeletionTimestamp.IsZero())
	f.assertOnHost(true)
	f.down.Store(false)
	f.waitForDeletion()
	f.assertOnHost(false)
	assert.False(t, f.has(env.Client, f.names().Host(), &corev1.Secret{}))
}

func testRemoteNewerRecord(t *testing.T, f remoteFixture) {
	t.Helper()
	access := &corev1.Secret{ObjectMeta: f.meta(f.names().Host())}
	env.Change(t, access, func() { access.Data["host.json"] = []byte(`{"v":2}`) })
	assert.Contains(t, f.waitForReason(record.UnreadableReason), "upgrade the provider")
	f.startDeletion()
	f.reconcile()
	assert.Equal(t, access.Data, f.secret(string(desired.RoleHost)).Data)
	f.assertOnHost(true)
}

func testRemoteAbandon(t *testing.T, f remoteFixture) {
	t.Helper()
	f.startDeletion()
	f.setAnnotation(controlplanev1.AbandonHostAnnotation, "")
	f.waitForDeletion()
	f.assertOnHost(true)
	assert.False(t, f.has(env.Client, f.names().Host(), &corev1.Secret{}))
}

func testRemoteAdoption(t *testing.T, f remoteFixture) {
	t.Helper()
	assert.Contains(t, f.assignToOtherCluster(), controlplanev1.AdoptHostAnnotation+`="other"`)
	f.setAnnotation(controlplanev1.AdoptHostAnnotation, "outdated")
	f.reconcile()
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionUnknown)
	f.setAnnotation(controlplanev1.AdoptHostAnnotation, "other")
	f.waitForReason(controlplanev1.AvailableReason)
	assert.NotContains(t, f.controlPlane.Annotations, controlplanev1.AdoptHostAnnotation)
}

func testRemoteCopyDeletion(t *testing.T, f remoteFixture) {
	t.Helper()
	f.assignToOtherCluster()
	identity := &corev1.Secret{ObjectMeta: f.meta(f.names().Identity())}
	f.host.Change(t, identity, func() { identity.Data[desired.KeyStorage] = []byte("other data") })
	f.setAnnotation(controlplanev1.AdoptHostAnnotation, "other")
	f.reconcile()
	assert.Contains(t, f.waitForReason(controlplanev1.HostMismatchReason), "belongs to another cluster")
	f.startDeletion()
	f.waitForDeletion()
	f.assertOnHost(true)
}

func testRemoteChangedHost(t *testing.T, f remoteFixture) {
	t.Helper()
	owner := &corev1.ConfigMap{ObjectMeta: f.meta(f.names().Host())}
	loseOwner := func() string {
		f.host.Change(t, owner, func() { owner.Finalizers = nil })
		require.NoError(t, f.host.Client.Delete(t.Context(), owner))
		assert.Contains(t, f.waitForReason(controlplanev1.HostMismatchReason), owner.UID)
		assert.False(t, f.onHost(owner.Name, &corev1.ConfigMap{}))
		return string(owner.UID)
	}
	token := loseOwner()
	f.setAnnotation(controlplanev1.AdoptHostAnnotation, token)
	f.waitForReason(controlplanev1.AvailableReason)

	f.setAnnotation(controlplanev1.AdoptHostAnnotation, token) // A reapplied annotation must not adopt the next host.
	loseOwner()
	f.host.Create(t, remotehost.Owner(f.names(), f.cluster.UID)) // An earlier host has outdated data.
	f.reconcile()
	f.condition(controlplanev1.AvailableCondition, metav1.ConditionUnknown)
}

func testRemoteProviderOnHost(t *testing.T, f remoteFixture) {
	t.Helper()
	claim := &corev1.PersistentVolumeClaim{ObjectMeta: f.meta(f.names().EtcdClaim(0))}
	require.NoError(t, f.host.Client.Delete(t.Context(), claim))
	onHost := newReconciler(f.host.Client, f.clock, f.workload).Finalizers()
	_, err := onHost.Reconcile(t.Context(), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(claim)})
	require.NoError(t, err)
	f.host.Get(t, claim)
	assert.Contains(t, claim.Finalizers, contract.DataFinalizer)
}

func testRemoteLateCleanup(t *testing.T, f remoteFixture) {
	t.Helper()
	f.down.Store(true)
	require.NoError(t, env.Client.Delete(t.Context(), f.controlPlane))
	f.waitForDeletion()
	f.down.Store(false)

	access := f.secret(string(desired.RoleHost))
	for _, object := range []client.Object{f.kubeconfig, access, f.cluster} {
		f.assertOnHost(true)
		require.NoError(t, env.Client.Delete(t.Context(), object))
		_, err := f.reconciler.Finalizers().
			Reconcile(t.Context(), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(access)})
		require.NoError(t, err)
	}
	assert.False(t, f.has(f.host.Client, access.Name, &corev1.ConfigMap{}))
	assert.False(t, f.has(env.Client, access.Name, access))
	claim := &corev1.PersistentVolumeClaim{}
	assert.False(t, f.onHost(f.names().EtcdClaim(0), claim))
	assert.NotContains(t, claim.Finalizers, contract.DataFinalizer)
}

func testRemoteKubeconfig(t *testing.T, f remoteFixture) {
	t.Helper()
	rotated := &corev1.Secret{ObjectMeta: f.meta("rotated"), Data: map[string][]byte{"config": f.kubeconfig.Data["value"]}}
	env.Create(t, rotated)
	env.Change(t, f.kubeconfig, func() {
		f.kubeconfig.Data["value"] = bytes.Replace(rotated.Data["config"], []byte("{}"), []byte("{exec: {command: id}}"), 1)
	})
	assert.Contains(t, f.waitForReason(controlplanev1.InvalidConfigurationReason), "exec is not allowed")

	before, after := &appsv1.Deployment{}, &appsv1.Deployment{}
	require.True(t, f.onHost(f.names().Deployment(), before))
	f.change(func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.RemoteHostCluster.KubeconfigRef = controlplanev1.KubeconfigReference{
			Name: rotated.Name, Namespace: f.namespace, Key: "config",
		}
	})
	preview, err := f.reconciler.Preview(t.Context(), f.controlPlane, f.controlPlane)
	require.NoError(t, err)
	assert.Equal(t, []string{"applied without a restart"}, preview)
	f.waitForReason(controlplanev1.AvailableReason)
	require.True(t, f.onHost(f.names().Deployment(), after))
	assert.Equal(t, before.Generation, after.Generation)
}

func testRemoteIngress(t *testing.T, f remoteFixture) {
	t.Helper()
	lease, route := f.hostLease(), &networkingv1.Ingress{}
	assert.Empty(t, f.ingresses())
	require.True(t, f.onHost(f.names().Route(desired.PortAPI), route))
	require.Len(t, route.OwnerReferences, 1)
	assert.True(t, f.names().IsHostOwner(route.OwnerReferences[0]))
	f.startDeletion()
	f.waitForDeletion()
	assert.False(t, f.onHost(route.Name, route))
	f.assertDeleted(lease)
}
