// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/workload"
)

// working is a pass over a control plane that has been up for long, with nothing wrong.
func working(t *testing.T) (*state, *plan) {
	t.Helper()
	controlPlane := &controlplanev1.K0smotronControlPlane{}
	controlPlane.Namespace, controlPlane.Name, controlPlane.Spec.Version = "zoo", "tiger", "v1.36.3+k0s.2"
	s := &state{
		controlPlane: controlPlane, cluster: &clusterv1.Cluster{ObjectMeta: metav1.ObjectMeta{Name: "tiger"}},
		identity: desired.Identity{Storage: "uid"}, pods: []corev1.Pod{runs("old", "a", corev1.ConditionTrue)},
		answer: Answer{ProbeResult: workload.ProbeResult{StatusCode: http.StatusOK}},
	}
	p := &plan{
		blocked: map[string]blocker{}, failed: map[string]error{}, config: &k0sconfig.Config{},
		deployment: &appsv1.Deployment{}, etcd: []*appsv1.StatefulSet{{Status: appsv1.StatefulSetStatus{ReadyReplicas: 1}}},
	}
	p.deployment.Spec.Template.Spec = runs("", "a", corev1.ConditionTrue).Spec
	fingerprint, err := p.fingerprint(s)
	require.NoError(t, err)
	controlPlane.Annotations = map[string]string{contract.AppliedConfigAnnotation: clusterconfig.MarkReconciled(fingerprint)}
	return s, p
}

// runs is a pod that runs a revision.
func runs(name, revision string, ready corev1.ConditionStatus) corev1.Pod {
	pod := corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: name}}
	pod.Spec.Containers = []corev1.Container{{Name: desired.ContainerK0s, Image: "k0s:v1.36.3-k0s.2"}}
	pod.Spec.Volumes = []corev1.Volume{{Name: "files", VolumeSource: corev1.VolumeSource{
		Secret: &corev1.SecretVolumeSource{SecretName: revision},
	}}}
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}}
	return pod
}

// TestReport has a row for each way in which a control plane that was up can be unwell, with the words that a person needs.
// A row without a condition of its own is well.
func TestReport(t *testing.T) {
	t.Parallel()
	const (
		endpoint   = controlplanev1.EndpointReadyCondition
		etcdHealth = controlplanev1.EtcdClusterHealthyCondition
		components = controlplanev1.ControlPlaneComponentsHealthyCondition
		rolling    = controlplanev1.RollingOutCondition
	)
	cases := map[string]struct {
		change    func(s *state, p *plan)
		condition string
		status    metav1.ConditionStatus
		words     string
		available metav1.ConditionStatus
	}{
		"Well": {change: func(*state, *plan) {}, available: metav1.ConditionTrue},
		"OneOfThree": {
			change:    func(s *state, _ *plan) { s.controlPlane.Spec.Replicas = new(int32(3)) },
			condition: components, status: metav1.ConditionTrue, words: "1 of 3", available: metav1.ConditionTrue,
		},
		"JustAwake": {
			change:    func(s *state, _ *plan) { s.answer = Answer{Awaited: true} },
			condition: components,
			status:    metav1.ConditionFalse,
			words:     "waiting for the endpoint",
			available: metav1.ConditionFalse,
		},
		"NodeOfEtcdLost": {
			change: func(s *state, p *plan) {
				pod := runs("tiger-etcd-0", "", corev1.ConditionFalse)
				pod.DeletionTimestamp, pod.Spec.NodeName = new(metav1.Now()), "worker-7"
				pod.Status.Conditions = append(pod.Status.Conditions, corev1.PodCondition{
					Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue, Reason: "DeletionByTaintManager",
				})
				s.etcdPods, p.etcd[0].Status.ReadyReplicas = []corev1.Pod{pod}, 0
			},
			condition: etcdHealth, status: metav1.ConditionFalse, words: "for good: kubectl taint node worker-7",
			available: metav1.ConditionFalse,
		},
		"NodeOfEtcdSilent": {
			change: func(s *state, p *plan) {
				pod := runs("tiger-etcd-0", "", corev1.ConditionFalse)
				pod.Spec.NodeName = "worker-7"
				pod.Status.Conditions = append(pod.Status.Conditions,
					corev1.PodCondition{Type: corev1.ContainersReady, Status: corev1.ConditionTrue})
				s.etcdPods, p.etcd[0].Status.ReadyReplicas = []corev1.Pod{pod}, 0
			},
			condition: etcdHealth, status: metav1.ConditionFalse, words: "is on node worker-7", available: metav1.ConditionFalse,
		},
		"WriteFails": {
			change:    func(_ *state, p *plan) { p.failed[endpoint] = errors.New("quota") },
			condition: endpoint, status: metav1.ConditionUnknown, words: "quota", available: metav1.ConditionUnknown,
		},
		"Blocked": {
			change:    func(_ *state, p *plan) { p.block(endpoint, "Why", "the address is gone") },
			condition: endpoint, status: metav1.ConditionFalse, words: "the address is gone", available: metav1.ConditionFalse,
		},
		"RefusedWish": {
			change: func(_ *state, p *plan) {
				p.block(controlplanev1.ConfigurationAppliedCondition, "Why", "spec.api: remove it")
			},
			condition: controlplanev1.ConfigurationAppliedCondition, status: metav1.ConditionFalse, words: "remove it",
			available: metav1.ConditionTrue,
		},
		"RefusedByK0s": {
			change: func(s *state, _ *plan) {
				s.controlPlane.Annotations = nil
				s.opinion = clusterconfig.Status{Outcome: clusterconfig.OutcomeRejected, Message: "no such chart"}
			},
			condition: controlplanev1.ConfigurationAppliedCondition, status: metav1.ConditionFalse, words: "no such chart",
			available: metav1.ConditionTrue,
		},
		"Silent": {
			change:    func(s *state, _ *plan) { s.answer = Answer{ProbeResult: workload.ProbeResult{Message: "no route"}} },
			condition: endpoint, status: metav1.ConditionFalse, words: "no route", available: metav1.ConditionFalse,
		},
		"OtherEndpoint": {
			change: func(s *state, p *plan) {
				s.cluster.Spec.ControlPlaneEndpoint = clusterv1.APIEndpoint{Host: "192.0.2.99", Port: 6443}
				p.endpoint.Endpoint = desired.Endpoint{Host: "10.0.0.1", Port: 6443}
			},
			condition: endpoint, status: metav1.ConditionTrue, words: "the Cluster names 192.0.2.99:6443",
			available: metav1.ConditionTrue,
		},
		"EtcdIsDown": {
			change:    func(_ *state, p *plan) { p.etcd[0].Status.ReadyReplicas = 0 },
			condition: etcdHealth, status: metav1.ConditionFalse, words: "waiting for etcd", available: metav1.ConditionFalse,
		},
		"EtcdGrows": {
			change: func(s *state, p *plan) {
				p.etcd[0].Name = "tiger-etcd"
				p.etcd = append(p.etcd, &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Name: "tiger-etcd-1"}})
				s.answer.Etcd.Members = []etcd.Member{
					{ID: 1, PeerURL: "https://tiger-etcd-0.a"}, {ID: 2, PeerURL: "https://tiger-etcd-1-0.a", Learner: true},
				}
				p.members = etcd.Step{Kind: etcd.Promote, Message: "member 2 votes soon"}
			},
			condition: etcdHealth, status: metav1.ConditionTrue, words: "member 2 votes soon", available: metav1.ConditionTrue,
		},
		"AllClaimsDeleted": {
			change: func(s *state, _ *plan) {
				for number := range 3 {
					claim := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Name: s.names().EtcdClaim(number)}}
					claim.DeletionTimestamp = new(metav1.Now())
					s.seats = append(s.seats, &seat{number: number, claim: claim})
				}
			},
			condition: etcdHealth,
			status:    metav1.ConditionFalse,
			words:     "etcd cannot start again",
			available: metav1.ConditionFalse,
		},
		"EtcdHasNoQuorum": {
			change:    func(_ *state, p *plan) { p.etcd = append(p.etcd, &appsv1.StatefulSet{}) },
			condition: etcdHealth, status: metav1.ConditionFalse, words: "waiting for etcd", available: metav1.ConditionFalse,
		},
		"EtcdIsFull": {
			change:    func(s *state, _ *plan) { s.answer.Etcd = etcd.Report{Alarm: etcd.AlarmNoSpace, FullPercent: 90} },
			condition: etcdHealth, status: metav1.ConditionFalse, words: "raise spec.storage.etcd.persistence.size, or delete",
			available: metav1.ConditionFalse,
		},
		"EtcdIsFullForGood": {
			change: func(s *state, _ *plan) {
				s.answer.Etcd = etcd.Report{Alarm: etcd.AlarmNoSpace, FullPercent: 90}
				s.seats = []*seat{{set: &appsv1.StatefulSet{}, claim: &corev1.PersistentVolumeClaim{
					Spec: corev1.PersistentVolumeClaimSpec{Resources: corev1.VolumeResourceRequirements{
						Requests: corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("20Gi")},
					}},
				}}}
			},
			condition: etcdHealth, status: metav1.ConditionFalse, words: "nothing but deletions: delete objects",
			available: metav1.ConditionFalse,
		},
		"EtcdIsNearlyFull": {
			change:    func(s *state, _ *plan) { s.answer.Etcd.FullPercent = 80 },
			condition: etcdHealth, status: metav1.ConditionTrue, words: "more than 80 % of the database",
			available: metav1.ConditionTrue,
		},
		"EtcdIsDamaged": {
			change: func(s *state, p *plan) {
				s.answer.Etcd.Alarm, p.etcd[0].Status.ReadyReplicas = etcd.AlarmCorrupt, 0
			},
			condition: etcdHealth, status: metav1.ConditionFalse, words: "restore a snapshot", available: metav1.ConditionFalse,
		},
		"NoPod": {
			change: func(s *state, p *plan) {
				s.pods = nil
				p.deployment.Status.Conditions = []appsv1.DeploymentCondition{{
					Type: appsv1.DeploymentReplicaFailure, Status: corev1.ConditionTrue, Message: "must specify limits.cpu",
				}}
			},
			condition: components, status: metav1.ConditionFalse, words: "refuses the pod: must specify limits.cpu",
			available: metav1.ConditionFalse,
		},
		"NewPodIsNotReady": {
			change: func(s *state, p *plan) {
				next := runs("new", "b", corev1.ConditionFalse)
				next.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "k0s", State: corev1.ContainerState{
					Terminated: &corev1.ContainerStateTerminated{ExitCode: 1, Message: "starting\nError: unknown flag\n"},
				}}}
				s.pods, p.deployment.Spec.Template.Spec = append(s.pods, next), next.Spec
			},
			condition: rolling, status: metav1.ConditionTrue, words: "container k0s ended with exit code 1: unknown flag",
			available: metav1.ConditionTrue,
		},
		"NewerRendering": {
			change:    func(_ *state, p *plan) { p.pending = []string{"k0s"} },
			condition: rolling, status: metav1.ConditionFalse, words: "spec.rollout.after", available: metav1.ConditionTrue,
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, p := working(t)
			tc.change(s, p)
			report(s, p)
			available := conditions.Get(s.controlPlane, controlplanev1.AvailableCondition)
			assert.Equal(t, tc.available, available.Status, available.Message)
			if tc.condition != "" {
				told := conditions.Get(s.controlPlane, tc.condition)
				assert.Equal(t, tc.status, told.Status, told.Message)
				assert.Contains(t, told.Message, tc.words)
			}
		})
	}
}

// TestEtcdWorks counts votes. A learner has none, and is never ready: a move must not wait for it.
func TestEtcdWorks(t *testing.T) {
	t.Parallel()
	for reason, test := range map[string]struct {
		learns, works bool
	}{"one votes, one learns": {learns: true, works: true}, "one of two votes is missing": {}} {
		s, _ := working(t)
		for number := range 2 {
			ready := map[bool]corev1.ConditionStatus{true: corev1.ConditionTrue, false: corev1.ConditionFalse}[number == 0]
			s.seats = append(s.seats, &seat{number: number, set: &appsv1.StatefulSet{}, pod: new(runs("", "", ready))})
			s.answer.Etcd.Members = append(s.answer.Etcd.Members, etcd.Member{
				PeerURL: "https://" + s.names().EtcdMemberHost(s.names().EtcdMember(number)), Learner: test.learns && number == 1,
			})
		}
		assert.Equal(t, test.works, s.etcdWorks(), reason)
	}
}

// TestARestoreGoesOn: the last of three members is no etcd that works only because the restore has stopped the other two.
func TestARestoreGoesOn(t *testing.T) {
	t.Parallel()
	s, _ := working(t)
	s.restore = &restore{one: &seat{number: 3}}
	s.seats = []*seat{{number: 2, set: &appsv1.StatefulSet{}, pod: new(runs("", "", corev1.ConditionTrue))}}
	assert.True(t, s.needsNoRestore(), "the only member is back")
	stopped := &appsv1.StatefulSet{}
	stopped.Annotations = map[string]string{contract.EtcdStartAnnotation: contract.EtcdStopped}
	s.seats = append(s.seats, &seat{number: 0, set: stopped}, &seat{number: 1, set: stopped})
	assert.False(t, s.needsNoRestore())
}

// TestEvictedByATaint: on a node that works the pod soon ends, and its member comes back with its data.
func TestEvictedByATaint(t *testing.T) {
	t.Parallel()
	pod := runs("", "", corev1.ConditionFalse)
	pod.Status.Conditions = append(pod.Status.Conditions, corev1.PodCondition{
		Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue, Reason: "DeletionByTaintManager",
	})
	pod.DeletionTimestamp = new(metav1.NewTime(testenv.Now))
	one := &seat{set: &appsv1.StatefulSet{}, pod: &pod}
	for after, lost := range map[time.Duration]bool{0: false, 10 * time.Second: false, 20 * time.Second: true} {
		s, _ := working(t)
		s.now = testenv.Now.Add(after)
		assert.Equal(t, lost, s.describe(one, one.set).LostReason != "", after)
	}
}
