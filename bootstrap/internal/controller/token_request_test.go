// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	k0smotronv1 "github.com/k0smotron/k0smotron/bootstrap/api/k0smotron/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/controller"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/apply"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/events"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/faults"
)

// requestFixture runs the JoinTokenRequest controller with the released ClusterRole.
type requestFixture struct {
	*fixture

	requests *controller.TokenRequestReconciler
}

func newRequestFixture(t *testing.T) requestFixture {
	t.Helper()
	f := newServerFixture(t, state.Worker)
	manager := env.WithRole(t, testenv.Role(t, "../../config/rbac/role.yaml")).Client
	requests := newRequestReconciler(manager, manager, f.clusters)
	requests.Clock, requests.Recorder = f.clock, events.NewRecorder(manager, fieldOwner)
	f.create(testenv.Cluster(f.namespace, testenv.Initialized("10.0.0.10", 6443)), joinInfo(t, f.namespace))
	return requestFixture{f, requests}
}

func newRequestReconciler(c client.Client, live client.Reader, workloads *clusters) *controller.TokenRequestReconciler {
	return &controller.TokenRequestReconciler{
		Client: c, Live: live, Applier: apply.New(c, fieldOwner), Workload: workloads, FieldOwner: fieldOwner,
		Clock: testenv.Clock(), Random: rand.Reader,
	}
}

func newTokenRequest(namespace string) *k0smotronv1.JoinTokenRequest {
	return &k0smotronv1.JoinTokenRequest{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name},
		Spec:       k0smotronv1.JoinTokenRequestSpec{ClusterName: testenv.ClusterName},
	}
}

// get returns the request, which has no UID if it does not exist.
func (f requestFixture) get() *k0smotronv1.JoinTokenRequest {
	object := &k0smotronv1.JoinTokenRequest{}
	require.NoError(f.t, client.IgnoreNotFound(env.Client.Get(f.t.Context(), f.key(name), object)))
	return object
}

// expect reconciles until nothing is written, checks the Ready condition and returns the requeue delay.
func (f requestFixture) expect(ready string) time.Duration {
	f.t.Helper()
	for range 6 {
		before, version := f.versions(), f.get().ResourceVersion
		result, err := f.requests.Reconcile(f.t.Context(), request(f.namespace, name))
		require.NoError(f.t, err)
		if object := f.get(); maps.Equal(before, f.versions()) && version == object.ResourceVersion {
			require.Contains(f.t, conditionOf(object, "Ready"), ready)
			return result.RequeueAfter
		}
	}
	require.Fail(f.t, "the request does not settle")
	return 0
}

func (f requestFixture) expectGone() {
	f.t.Helper()
	f.expect("")
	require.Empty(f.t, f.get().UID)
}

func (f requestFixture) issue() *k0smotronv1.JoinTokenRequest {
	f.create(newTokenRequest(f.namespace))
	f.expect("True Ready")
	return f.get()
}

func (f requestFixture) delete(object client.Object) {
	require.NoError(f.t, env.Client.Delete(f.t.Context(), object))
}

// replace removes the controller's metadata from a request, like `kubectl replace`.
func (f requestFixture) replace(object client.Object) {
	replacement := newTokenRequest(f.namespace)
	replacement.ResourceVersion, replacement.Spec = object.GetResourceVersion(), f.get().Spec
	require.NoError(f.t, env.Client.Update(f.t.Context(), replacement))
}

// lose removes an object without running its finalizers.
func (f requestFixture) lose(object client.Object) {
	env.Change(f.t, object, func() { object.SetFinalizers(nil) })
	f.delete(object)
}

// restore creates an object without its owners and status.
func (f requestFixture) restore(object client.Object) {
	object.SetResourceVersion("")
	object.SetOwnerReferences(nil)
	require.NoError(f.t, env.Client.Create(f.t.Context(), object))
}

func TestTokenRequest_IssuesAndRevokesToken(t *testing.T) {
	t.Parallel()
	f := newRequestFixture(t)
	issued := f.issue()
	join, err := jointoken.Decode(string(f.secret(name).Data["token"]))
	require.NoError(t, err)
	assert.Equal(t, jointoken.Worker, join.Role)
	assert.Equal(t, join.Token.ID, issued.Status.TokenID)
	expires := testenv.Now.Add(24 * time.Hour)
	assert.Equal(t, expires, issued.Status.ExpirationTime.UTC())
	want := jointoken.BootstrapSecret(join.Token, jointoken.Worker, expires).Data
	want["description"] = []byte("Worker bootstrap token for JoinTokenRequest " + name)
	require.Len(t, f.tokens(), 1)
	assert.Equal(t, want, f.tokens()[0].Data)
	assert.Equal(t, "True Available", conditionOf(issued, "JoinTokenSecretCreated"))
	assert.ErrorIs(
		t,
		contract.CheckSource(t.Context(), env.Client, f.secret(name), "token"),
		contract.ErrClusterCredential,
	)

	f.delete(issued)
	f.expectGone()
	assert.Empty(t, f.tokens())
	assert.Nil(t, f.secret(name))
	trail := strings.Join(testenv.Events(t, env.Client, issued), " ")
	assert.Regexp(t, "JoinTokenActivated.*SecretCreated.*JoinTokenRevoked.*SecretDeleted", trail)
	assert.NotContains(t, trail, join.Token.Secret)

	f.restore(issued)
	f.expect("False Revoked")
	assert.Empty(t, f.tokens(), "restoring a request must not undo the revocation")
	f.replace(f.get())
	f.expect("False Revoked")
	assert.Empty(t, f.tokens(), "replacing a revoked request must not issue another token")
}

func TestTokenRequest_ReplacedWhilePausedIsRevoked(t *testing.T) {
	t.Parallel()
	f := newRequestFixture(t)
	issued, cluster := f.issue(), f.cluster()
	env.Change(t, cluster, func() { cluster.Spec.Paused = new(true) })
	f.replace(issued)
	f.expect("True Ready")
	f.delete(issued)
	f.expect("False RevocationPending")
	env.Change(t, cluster, func() { cluster.Spec.Paused = nil })
	f.expectGone()
	assert.Empty(t, f.tokens())
}

func TestTokenRequest_ExpiryStartsWhenIssued(t *testing.T) {
	t.Parallel()
	f := newRequestFixture(t)
	object := newTokenRequest(f.namespace)
	object.Spec.Expiry, f.clusters.connected = "1.5m", nil
	f.create(object)
	f.expect("False WorkloadClusterNotConnected")
	f.clock.Step(time.Hour)
	f.clusters.connected = f.workload
	assert.Equal(t, 90*time.Second, f.expect("True Ready"))

	f.clock.Step(90 * time.Second)
	assert.Zero(t, f.expect("False Expired: the token expired at 2030-01-01T13:01:30Z"))
	f.delete(f.secret(name))
	f.replace(f.get())
	f.expect("False Expired")
}

func TestTokenRequest_KeepsItsToken(t *testing.T) {
	t.Parallel()
	for testName, disturb := range map[string]func(f requestFixture, object client.Object, secret *corev1.Secret){
		"SecretDeleted": func(f requestFixture, _ client.Object, secret *corev1.Secret) { f.delete(secret) },
		"SecretEdited": func(f requestFixture, _ client.Object, secret *corev1.Secret) {
			env.Change(f.t, secret, func() { secret.Data = nil })
		},
		"SecretEditedAndImmutable": func(f requestFixture, _ client.Object, secret *corev1.Secret) {
			env.Change(f.t, secret, func() { secret.Data["token"], secret.Immutable = []byte("x"), new(true) })
		},
		"SecretReplaced": func(f requestFixture, _ client.Object, secret *corev1.Secret) {
			env.Change(f.t, secret, func() {
				secret.Labels, secret.Annotations, secret.OwnerReferences, secret.Data = nil, nil, nil, nil
			})
			f.expect("delete the Secret")
			f.delete(secret)
		},
		"Replaced": func(f requestFixture, object client.Object, _ *corev1.Secret) {
			f.replace(object)
		},
		"ReplacedWithoutSecret": func(f requestFixture, object client.Object, secret *corev1.Secret) {
			f.delete(secret)
			f.replace(object)
		},
		"RestoredBeforeClusterAndWithoutSecret": func(f requestFixture, object client.Object, secret *corev1.Secret) {
			cluster := f.cluster()
			f.lose(object)
			f.lose(secret)
			f.lose(cluster)
			f.restore(object)
			f.expect("False WaitingForCluster")
			f.restore(cluster)
			f.expect("False WaitingForControlPlane")
			env.ChangeStatus(f.t, cluster, func() { cluster.Status.Initialization.ControlPlaneInitialized = new(true) })
		},
		"AppliedAfterSecretWasRestored": func(f requestFixture, object client.Object, secret *corev1.Secret) {
			f.lose(object)
			f.lose(secret)
			f.restore(secret)
			f.create(newTokenRequest(f.namespace))
		},
	} {
		t.Run(testName, func(t *testing.T) {
			t.Parallel()
			f := newRequestFixture(t)
			before := f.issue()
			data, active := f.secret(name).Data, f.tokens()
			f.clock.Step(time.Hour)
			disturb(f, f.get(), f.secret(name))
			f.expect("True Ready")
			assert.Equal(t, data, f.secret(name).Data)
			assert.Equal(t, active, f.tokens())
			assert.Equal(t, before.Status.ExpirationTime, f.get().Status.ExpirationTime)
			assert.Equal(t, f.cluster().UID, f.get().OwnerReferences[0].UID)
			assert.True(t, metav1.IsControlledBy(f.secret(name), f.get()))
			f.delete(f.get())
			f.expectGone()
			assert.Empty(t, f.tokens())
		})
	}
}

func TestTokenRequest_DeletionWaitsForRevocation(t *testing.T) {
	t.Parallel()
	for testName, unblock := range map[string]func(requestFixture){
		"Reconnected": func(f requestFixture) { f.clusters.connected = f.workload },
		"Expired":     func(f requestFixture) { f.clock.Step(24 * time.Hour) },
		"ClusterGone": func(f requestFixture) { f.delete(f.cluster()) },
		"ClusterDeleting": func(f requestFixture) {
			cluster := f.cluster()
			env.Change(f.t, cluster, func() { cluster.Finalizers = []string{"example.com/hold"} })
			f.delete(cluster)
		},
	} {
		t.Run(testName, func(t *testing.T) {
			t.Parallel()
			f := newRequestFixture(t)
			issued := f.issue()
			f.clusters.connected = nil
			f.expect("True Ready")
			f.delete(issued)
			assert.Positive(t, f.expect("False RevocationPending"))
			f.clusters.connected = interceptor.NewClient(f.workload, interceptor.Funcs{
				Delete: func(context.Context, client.WithWatch, client.Object, ...client.DeleteOption) error {
					return errors.New("denied by a webhook")
				},
			})
			f.expect("denied by a webhook")
			unblock(f)
			f.expectGone()
		})
	}
}

func TestTokenRequest_MoveDoesNotRevoke(t *testing.T) {
	t.Parallel()
	f := newRequestFixture(t)
	issued := f.issue()
	env.Change(t, issued, func() {
		issued.Annotations, issued.Finalizers = map[string]string{contract.DeleteForMoveAnnotation: ""}, nil
	})
	f.expect("True Ready")
	f.delete(issued)
	f.expectGone()
	assert.Len(t, f.tokens(), 1)
}

func TestTokenRequest_CopyDoesNotRevokeOriginalToken(t *testing.T) {
	t.Parallel()
	original, f := newRequestFixture(t), newRequestFixture(t)
	copied := original.issue()
	status := copied.Status
	copied.Namespace, f.clusters.connected = f.namespace, original.workload
	f.restore(copied)
	env.ChangeStatus(t, copied, func() { copied.Status = status })
	f.delete(copied)
	f.expectGone()
	original.expect("True Ready")
}

func TestTokenRequest_WaitsForDeletedClusterToBeRecreated(t *testing.T) {
	t.Parallel()
	f := newRequestFixture(t)
	cluster := f.cluster()
	env.Change(t, cluster, func() { cluster.Finalizers = []string{"example.com/hold"} })
	f.delete(cluster)
	f.create(newTokenRequest(f.namespace))
	f.expect("False WaitingForCluster")
	assert.Empty(t, f.tokens())

	env.Change(t, cluster, func() { cluster.Finalizers = nil })
	f.create(testenv.Cluster(f.namespace, testenv.Initialized("10.0.0.10", 6443)))
	f.expect("True Ready")
}

func TestTokenRequest_LeavesUnrelatedSecret(t *testing.T) {
	t.Parallel()
	f := newRequestFixture(t)
	f.create(testenv.Secret(f.namespace, name, map[string]string{"token": "unrelated"}), newTokenRequest(f.namespace))
	before := f.secret(name)
	f.expect("False SecretNameConflict")
	assert.Empty(t, f.tokens())
	f.delete(f.get())
	f.expectGone()
	assert.Equal(t, before, f.secret(name))
}

func TestTokenRequest_CannotClaimAnotherToken(t *testing.T) {
	t.Parallel()
	for recordedName, ready := range map[string]string{name: "False Revoked", "copied-from": "True Ready"} {
		f := newRequestFixture(t)
		victim := jointoken.BootstrapSecret(
			jointoken.Token{ID: "victim", Secret: "0123456789abcdef"}, jointoken.Controller, testenv.Now.Add(time.Hour))
		require.NoError(t, f.workload.Create(t.Context(), victim))
		before, object := f.tokens(), newTokenRequest(f.namespace)
		object.Annotations = map[string]string{
			contract.IssuanceAnnotation: state.IssuanceRecord.Encode(state.Issuance{
				Request: f.namespace + "/tiger/" + recordedName, ID: "victim", Expires: testenv.Now.AddDate(5, 0, 0),
			}),
		}
		f.create(object)
		f.expect(ready)
		assert.Equal(t, recordedName == name, f.secret(name) == nil)
		f.delete(object)
		f.expectGone()
		assert.Equal(t, before, f.tokens())
	}
}

func TestTokenRequest_ReportsNewerRecord(t *testing.T) {
	t.Parallel()
	f := newRequestFixture(t)
	object := newTokenRequest(f.namespace)
	object.Annotations = map[string]string{contract.IssuanceAnnotation: `{"v":2}`}
	f.create(object)
	f.expect("False UnreadableRecord")
	assert.Empty(t, f.tokens())
}

func TestTokenRequest_Admission(t *testing.T) {
	t.Parallel()
	type spec = k0smotronv1.JoinTokenRequestSpec
	object := newTokenRequest(env.Namespace(t))
	for invalid, message := range map[spec]string{
		{}:                                      "spec: Required",
		{ClusterName: "other/a"}:                "in the same namespace",
		{ClusterName: "a", Role: "controller"}:  "role must be worker",
		{ClusterName: "a", Expiry: "0s"}:        "every token expires",
		{ClusterName: "a", Expiry: "-1h"}:       "at least 1s",
		{ClusterName: "a", Expiry: "7d"}:        "units h, m and s",
		{ClusterName: "a", Expiry: "1h; id"}:    "must be a duration",
		{ClusterName: "a", Expiry: "99999999h"}: "spec.expiry",
	} {
		object.Spec = invalid
		assert.ErrorContains(t, env.Client.Create(t.Context(), object), message)
	}
	object.Spec = spec{ClusterName: "a"}
	env.Create(t, object)
	for _, object.Spec = range []spec{{ClusterName: "b"}, {ClusterName: "a", Expiry: "1h"}} {
		assert.ErrorContains(t, env.Client.Update(t.Context(), object), "is immutable")
	}
	object.Spec = spec{ClusterName: "a", Expiry: "24h0m0s", Role: "worker"}
	assert.NoError(t, env.Client.Update(t.Context(), object), "the defaults can be made explicit")
}

func TestTokenRequest_RejectsReservedNames(t *testing.T) {
	t.Parallel()
	object := newTokenRequest(env.Namespace(t))
	for _, object.Name = range []string{
		contract.KubeconfigName("tiger"), contract.CAName("other"), contract.JoinInfoName("a"),
		contract.RecoverySecretName("a"), "a-etcd", "a-proxy", "a-sa", "a-identity", "a-remote-host", "a-etcd-server",
		"a-backup-catalog", "a-metrics-clients", "a-k0s-manifests", "a-k0s-0154b7f9de", "a-mount-0154b7f9de",
	} {
		assert.ErrorContains(t, env.Client.Create(t.Context(), object.DeepCopy()), "suffix is reserved", object.Name)
	}
	for _, object.Name = range []string{"tiger-join-token", "tiger-ca-workers", "africa"} {
		assert.NoError(t, env.Client.Create(t.Context(), object.DeepCopy()))
	}
}

func TestTokenRequest_IssuesOneTokenUnderFaults(t *testing.T) {
	t.Parallel()
	faults.Run(t, faults.Scenario{
		NewEnvironment: func(tb testing.TB) faults.Environment {
			tb.Helper()
			c, namespace := managementForFaults(tb)
			create(tb, c, testenv.Cluster(namespace, testenv.Initialized("10.0.0.10", 6443)),
				joinInfo(tb, namespace), newTokenRequest(namespace))
			return faults.Environment{Management: c, Namespace: namespace, Workload: newWorkload()}
		},
		Start: func(_ testing.TB, c faults.Clients) faults.Reconcile {
			reconciler := newRequestReconciler(c.Management, c.ManagementLive, &clusters{connected: c.Workload})
			return func(ctx context.Context) error {
				_, err := reconciler.Reconcile(ctx, request(c.Namespace, name))
				return err
			}
		},
		Advance: func(ctx context.Context, e faults.Environment) error {
			assert.LessOrEqual(t, len(tokens(ctx, t, e.Workload)), 1)
			return nil
		},
		Normalize: func(object *unstructured.Unstructured) {
			hideRandom(object)
			object.SetAnnotations(nil)
			unstructured.RemoveNestedField(object.Object, "status", "tokenID")
		},
		Kinds:         []client.ObjectList{&k0smotronv1.JoinTokenRequestList{}, &corev1.SecretList{}},
		WorkloadKinds: []client.ObjectList{&corev1.SecretList{}},
	})
}
