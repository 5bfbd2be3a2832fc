// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/kubeconfig"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// TestComesUp follows a control plane from its creation to Available, and says at each step what exists and what is told.
func TestComesUp(t *testing.T) {
	t.Parallel()
	w := newWorld(t)

	// Nothing is known about the address yet: k0s is not started, etcd is.
	w.reconcile()
	w.reconcile()
	assert.Contains(t, w.controlPlane.Finalizers, controlplanev1.ControlPlaneFinalizer)
	w.is(controlplanev1.CertificatesAvailableCondition, metav1.ConditionTrue)
	awaited := w.is(controlplanev1.EndpointReadyCondition, metav1.ConditionFalse)
	assert.Contains(t, awaited.Message, "LoadBalancer")
	assert.NotNil(t, w.etcdSet())
	assert.Equal(t, int32(0), *w.controlPlane.Status.ReadyReplicas, "zero is told, not left out")
	assert.True(t, *w.controlPlane.Status.ExternalManagedControlPlane)

	// With the address everything else is there in one pass.
	w.giveAddress()
	w.reconcile()
	w.is(controlplanev1.EndpointReadyCondition, metav1.ConditionTrue)
	w.is(controlplanev1.InitializedCondition, metav1.ConditionFalse)
	assert.NotNil(t, w.deployment())
	assert.True(t, w.controlPlane.Spec.ControlPlaneEndpoint.IsZero(), "nothing is published before it is final")
	assert.Zero(t, w.hosted.asked, "nobody is asked while no pod is ready")

	// The pod is ready, but nothing answers at the address.
	w.runEtcd(1)
	w.runK0s(1)
	w.hosted.says(0, "the API server cannot be reached: no route to host")
	assert.Zero(t, w.reconcile(), "another answer wakes the control plane")
	told := w.is(controlplanev1.InitializedCondition, metav1.ConditionFalse)
	assert.Contains(t, told.Message, "https://10.211.0.200:30443: the API server cannot be reached: no route to host")
	assert.True(t, w.controlPlane.Spec.ControlPlaneEndpoint.IsZero())

	// It answers: that is told before anything else is asked of it.
	w.hosted.up()
	w.reconcile()
	assert.True(t, w.controlPlane.Initialized())
	assert.Equal(t, clusterv1.APIEndpoint{Host: "10.211.0.200", Port: 30443}, w.controlPlane.Spec.ControlPlaneEndpoint)
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	assert.Empty(t, w.hosted.applied)
	w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionUnknown)

	w.reconcile()
	assert.Len(t, w.hosted.applied, 1)
	w.is(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue)
	assert.Equal(t, "v1.36.3+k0s.2", w.controlPlane.Status.Version)
	assert.Equal(t, []clusterv1.StatusVersion{{Version: "v1.36.3+k0s.2", Replicas: 1}}, w.controlPlane.Status.Versions)
	assert.Equal(t, int32(1), *w.controlPlane.Status.UpToDateReplicas)
	assert.Equal(t, w.controlPlane.Generation, w.controlPlane.Status.ObservedGeneration)
	assert.False(t, w.controlPlane.Status.CertificatesExpiryDate.IsZero())
}

// TestAccess checks what machines and clients are given: both Secrets before the control plane says it is initialised.
func TestAccess(t *testing.T) {
	t.Parallel()
	w := newWorld(t, func(c *controlplanev1.K0smotronControlPlane) {
		c.Spec.KubeconfigSecretMetadata = clusterv1.ObjectMeta{
			Labels: map[string]string{
				"team":                     "cats",
				clusterv1.ClusterNameLabel: "lion",
			},
			Annotations: map[string]string{"a": "b"},
		}
	})
	w.reconcile()
	w.giveAddress()
	w.reconcile()
	require.False(t, w.controlPlane.Initialized())

	assert.Equal(t, map[string]string{"team": "cats", clusterv1.ClusterNameLabel: "tiger"}, w.secret("kubeconfig").Labels)
	assert.Equal(t, "b", w.secret("kubeconfig").Annotations["a"])
	content, err := kubeconfig.Parse(w.secret("kubeconfig").Data["value"])
	require.NoError(t, err)
	assert.Equal(t, "https://10.211.0.200:30443", content.Server)
	ca := w.secret("ca").Data["tls.crt"]
	assert.Equal(t, string(ca), string(content.CA))

	join, err := contract.ParseJoinInfo(w.secret("k0s-join"))
	require.NoError(t, err)
	assert.Equal(t, "https://10.211.0.200:30443", join.WorkerURL)
	assert.Equal(t, string(ca), string(join.CA))
	assert.Empty(t, join.ControllerURL, "no controller joins a hosted control plane")
	owner := metav1.GetControllerOf(w.secret("k0s-join"))
	require.NotNil(t, owner)
	assert.Equal(t, w.controlPlane.UID, owner.UID)
}

// TestSecondPassWritesNothing is what being at rest means.
func TestSecondPassWritesNothing(t *testing.T) {
	t.Parallel()
	cases := map[string]func(*controlplanev1.K0smotronControlPlane){
		"Etcd": func(*controlplanev1.K0smotronControlPlane) {},
		"EveryField": func(c *controlplanev1.K0smotronControlPlane) {
			c.Spec.Replicas = new(int32(1))
			c.Spec.Service.Annotations = map[string]string{"example.org/a": "b"}
			c.Spec.Resources.Requests = corev1.ResourceList{"cpu": quantity("1000m"), "memory": quantity("1024Mi")}
			c.Spec.Storage.Etcd.Persistence.Size = quantity("2048Mi")
			c.Spec.ControlPlaneFlags = []string{"--disable-components=coredns", "--debug"}
			c.Spec.K0sConfig.Raw = []byte(`{"spec":{"telemetry":{"enabled":false}}}`)
			c.Spec.Rollout.After = metav1.NewTime(testenv.Now.Add(-time.Hour))
		},
	}
	for name, override := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, override).available()
			before := w.versions()
			w.hosted.opinions = 0
			for range 3 {
				assert.Zero(t, w.reconcile())
			}
			assert.Equal(t, before, w.versions())
			assert.Zero(t, w.hosted.opinions, "and asks the hosted cluster nothing")
		})
	}
}

// TestAvailableGoesBack: evidence of failure counts at once, and nothing is final.
func TestAvailableGoesBack(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()

	w.runK0s(0)
	w.reconcile()
	down := w.is(controlplanev1.AvailableCondition, metav1.ConditionFalse)
	assert.Contains(t, down.Message, "waiting for a control plane pod to become ready")
	w.is(controlplanev1.ControlPlaneComponentsHealthyCondition, metav1.ConditionFalse)
	assert.True(t, w.controlPlane.Initialized(), "that it was up once stays true")
	assert.Equal(t, "v1.36.3+k0s.2", w.controlPlane.Status.Version)

	w.runK0s(1)
	w.runEtcd(0)
	w.reconcile()
	down = w.is(controlplanev1.AvailableCondition, metav1.ConditionFalse)
	assert.Contains(t, down.Message, "waiting for etcd to become ready")

	w.runEtcd(1)
	w.reconcile()
	w.is(controlplanev1.AvailableCondition, metav1.ConditionTrue)
}

// TestWhyAPodDoesNotStart: the condition says what the management cluster says.
func TestWhyAPodDoesNotStart(t *testing.T) {
	t.Parallel()
	cases := map[string]struct {
		status corev1.PodStatus
		want   string
	}{
		"Unschedulable": {
			status: corev1.PodStatus{Conditions: []corev1.PodCondition{{
				Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Message: "0/3 nodes are available",
			}}},
			want: "cannot be scheduled: 0/3 nodes are available",
		},
		"ImagePull": {
			status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{
				Name: "k0s", State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{
					Reason: "ImagePullBackOff", Message: "Back-off 10s",
				}},
			}}},
			want: "container k0s is waiting: ImagePullBackOff",
		},
		"PlaceFailed": {
			status: corev1.PodStatus{InitContainerStatuses: []corev1.ContainerStatus{{
				Name: "copy-files", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{ExitCode: 1}},
			}}},
			want: "container copy-files ended with exit code 1",
		},
		"Starting": {
			status: corev1.PodStatus{
				InitContainerStatuses: []corev1.ContainerStatus{{
					Name: "copy-files", State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{}},
				}},
				ContainerStatuses: []corev1.ContainerStatus{{
					Name: "k0s", State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "PodInitializing"}},
				}},
			},
			want: "to become ready",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			w.reconcile()
			w.giveAddress()
			w.reconcile()
			w.runK0s(0)
			pod := get(w, w.podName(), &corev1.Pod{})
			pod.Status = tc.status
			require.NoError(t, env.Client.Status().Update(t.Context(), pod))

			w.reconcile()
			condition := w.is(controlplanev1.ControlPlaneComponentsHealthyCondition, metav1.ConditionFalse)
			assert.True(t, strings.HasSuffix(condition.Message, tc.want), condition.Message)
		})
	}
}

// TestLongName: a name of 63 characters, the most a Cluster can have.
func TestLongName(t *testing.T) {
	t.Parallel()
	const name = "a-name-that-has-exactly-sixty-three-characters-which-is-a-limit"
	require.Len(t, name, 63)
	w := newWorldNamed(t, name).available()
	assert.LessOrEqual(t, len(w.deployment().Name), 46)
	assert.LessOrEqual(t, len(w.names().Service()), 63)
	assert.NotNil(t, w.secret("kubeconfig"), "names of the contract are never cut")
}

// TestOddNames: a Cluster may be called what a Service may not.
func TestOddNames(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"0tiger", "tiger.zoo.example.org"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorldNamed(t, name).available()
			assert.Equal(t, name, w.deployment().Spec.Template.Labels[clusterv1.ClusterNameLabel], "labels take any name")
			assert.NotNil(t, get(w, name+"-ca", &corev1.Secret{}), "names of the contract are as they are")
			assert.Len(t, w.children(), children)
			require.NoError(t, env.Client.Delete(t.Context(), w.controlPlane))
			w.reconcile()
			w.gone(w.controlPlane)
		})
	}
}

// TestMoveIsHeldBack: clusterctl pauses the Cluster, waits while this annotation is there, and leaves it paused.
func TestMoveIsHeldBack(t *testing.T) {
	t.Parallel()
	w := newWorld(t).available()
	assert.Contains(t, w.controlPlane.Annotations, "clusterctl.cluster.x-k8s.io/block-move")

	env.Get(t, w.cluster)
	w.cluster.Spec.Paused = new(true)
	require.NoError(t, env.Client.Update(t.Context(), w.cluster))
	w.reconcile()
	paused := w.is(controlplanev1.PausedCondition, metav1.ConditionTrue)
	assert.Contains(
		t,
		paused.Message,
		"the move has to be announced first",
	)
}

func TestPaused(t *testing.T) {
	t.Parallel()
	cases := map[string]func(*world){
		"Cluster": func(w *world) {
			w.cluster.Spec.Paused = new(true)
			require.NoError(t, env.Client.Update(t.Context(), w.cluster))
		},
		"Annotation": func(w *world) {
			w.change(func(c *controlplanev1.K0smotronControlPlane) {
				c.Annotations = map[string]string{clusterv1.PausedAnnotation: ""}
			})
		},
	}
	for name, pause := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t)
			pause(w)
			w.reconcile()
			w.is(controlplanev1.PausedCondition, metav1.ConditionTrue)
			secrets := &corev1.SecretList{}
			require.NoError(t, env.Client.List(t.Context(), secrets, inNamespace(w)))
			assert.Empty(t, secrets.Items)
			assert.Empty(t, w.controlPlane.Finalizers)
		})
	}
}

// TestQuickStartIsToldTwice: steps between are told only when the start takes long, and its end at once.
func TestQuickStartIsToldTwice(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.reconciler.StartTime = time.Minute
	w.clock.SetTime(w.controlPlane.CreationTimestamp.Time)
	_, err := w.onePass()
	require.NoError(t, err)
	secrets := &corev1.SecretList{}
	require.NoError(t, env.Client.List(t.Context(), secrets, inNamespace(w)))
	assert.Len(t, secrets.Items, 1, "others have their turn in between")
	w.reconcile()
	w.giveAddress()
	w.reconcile()
	assert.NotZero(t, w.reconcile(), "it is looked at when that time is over")
	w.is(controlplanev1.EndpointReadyCondition, metav1.ConditionFalse)
	w.step(time.Minute)
	w.reconcile()
	w.is(controlplanev1.EndpointReadyCondition, metav1.ConditionTrue)

	w.reconciler.StartTime = time.Hour
	w.runEtcd(1)
	w.runK0s(1)
	w.hosted.up()
	w.reconcile()
	w.is(controlplanev1.InitializedCondition, metav1.ConditionTrue)
}

// TestInitializedIsToldFirst: machines do not wait for a request to the cluster, which may take seconds.
func TestInitializedIsToldFirst(t *testing.T) {
	t.Parallel()
	w := starting(t)
	w.runEtcd(1)
	w.runK0s(1)
	w.hosted.up()
	w.reconcile()
	w.is(controlplanev1.InitializedCondition, metav1.ConditionTrue)
	assert.Empty(t, w.hosted.applied)
	assert.EqualValues(t, storage, w.secret("identity").Data[desired.KeyStorage], "pods know their data by then")
}

// TestInitializedIsNotToldEarly: the API server answers, but machines could not join.
func TestInitializedIsNotToldEarly(t *testing.T) {
	t.Parallel()
	w := starting(t)
	join := w.secret("k0s-join")
	env.Change(t, join, func() { join.Data, join.Immutable = nil, new(true) })
	w.runEtcd(1)
	w.runK0s(1)
	w.hosted.up()
	_, err := w.tryReconcile()
	require.ErrorContains(t, err, join.Name)
	w.is(controlplanev1.InitializedCondition, metav1.ConditionFalse)
	assert.Nil(t, w.controlPlane.Status.Initialization.ControlPlaneInitialized)
}
