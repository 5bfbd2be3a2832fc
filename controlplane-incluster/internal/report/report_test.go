// SPDX-License-Identifier: Apache-2.0

package report_test

import (
	"errors"
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/plan"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/report"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/etcddb"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
)

// healthy returns the snapshot and plan of an available control plane with one etcd member.
func healthy() (*state.State, *plan.Plan) {
	s := &state.State{
		ControlPlane: &controlplanev1.K0smotronControlPlane{}, Cluster: &state.Cluster{Name: "tiger"},
		Identity: desired.Identity{Cluster: "hash", Storage: "uid"},
	}
	s.ControlPlane.Spec.Version = "v1.36.3+k0s.2"
	s.Probe.StatusCode = http.StatusOK
	s.K0s.Pods = []corev1.Pod{newPod("old", "a", corev1.ConditionTrue)}
	s.Etcd.Pods = []corev1.Pod{newPod("tiger-etcd-0", "", corev1.ConditionTrue)}
	s.Etcd.Members = []*state.Member{{StatefulSet: &appsv1.StatefulSet{}, Pod: &s.Etcd.Pods[0]}}
	p := plan.New()
	p.Config, p.ConfigReconciled, p.Deployment = &k0sconfig.Config{}, true, &appsv1.Deployment{}
	p.Deployment.Spec.Template.Spec = s.K0s.Pods[0].Spec
	return s, p
}

func newPod(name, revision string, ready corev1.ConditionStatus, more ...corev1.PodCondition) corev1.Pod {
	pod := corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: name}}
	pod.Spec.NodeName = "worker-7"
	pod.Spec.Containers = []corev1.Container{{Name: desired.ContainerK0s, Image: "k0s:v1.36.3-k0s.2"}}
	pod.Spec.Volumes = []corev1.Volume{{Name: "files", VolumeSource: corev1.VolumeSource{
		Secret: &corev1.SecretVolumeSource{SecretName: revision},
	}}}
	pod.Status.Conditions = append([]corev1.PodCondition{{Type: corev1.PodReady, Status: ready}}, more...)
	return pod
}

func TestStatus_Conditions(t *testing.T) {
	t.Parallel()
	const (
		endpoint   = controlplanev1.EndpointReadyCondition
		config     = controlplanev1.ConfigurationAppliedCondition
		etcdHealth = controlplanev1.EtcdClusterHealthyCondition
		components = controlplanev1.ControlPlaneComponentsHealthyCondition
		rolling    = controlplanev1.RollingOutCondition
	)
	deletedVolume := state.Volume{
		Claim: &corev1.PersistentVolumeClaim{
			ObjectMeta: metav1.ObjectMeta{Name: "data"},
		},
		State:    state.VolumeActive,
		Deleting: true,
	}
	cases := map[string]struct {
		change             func(s *state.State, p *plan.Plan)
		condition, message string
		status, available  metav1.ConditionStatus
	}{
		"Healthy": {change: func(*state.State, *plan.Plan) {}, condition: config, status: "True", available: "True"},
		"OneOfThreePodsReady": {
			change:    func(s *state.State, _ *plan.Plan) { s.ControlPlane.Spec.Replicas = new(int32(3)) },
			condition: components, status: "True", message: "1 of 3", available: "True",
		},
		"ProbePending": {
			change:    func(s *state.State, _ *plan.Plan) { s.Probe = state.Probe{Pending: true} },
			condition: components, status: "False", message: "Waiting for the endpoint", available: "False",
		},
		"EtcdPodEvicted": {
			change: func(s *state.State, _ *plan.Plan) {
				s.Etcd.Pods[0] = newPod("tiger-etcd-0", "", corev1.ConditionFalse, corev1.PodCondition{
					Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue, Reason: "DeletionByTaintManager",
				})
				s.Etcd.Pods[0].DeletionTimestamp = new(metav1.Now())
			},
			condition: etcdHealth, status: "False", message: "powered off, run: kubectl taint node worker-7", available: "False",
		},
		"EtcdNodeNotReady": {
			change: func(s *state.State, _ *plan.Plan) {
				s.Etcd.Pods[0] = newPod("tiger-etcd-0", "", corev1.ConditionFalse,
					corev1.PodCondition{Type: corev1.ContainersReady, Status: corev1.ConditionTrue})
			},
			condition: etcdHealth, status: "False", message: "is on node worker-7", available: "False",
		},
		"WriteFailed": {
			change:    func(_ *state.State, p *plan.Plan) { p.Failed[endpoint] = errors.New("quota") },
			condition: endpoint, status: "Unknown", message: "quota", available: "Unknown",
		},
		"Blocked": {
			change:    func(_ *state.State, p *plan.Plan) { p.Block(endpoint, "Reason", "no address") },
			condition: endpoint, status: "False", message: "no address", available: "False",
		},
		"InvalidSpec": {
			change:    func(_ *state.State, p *plan.Plan) { p.Block(config, "Reason", "spec.api: remove it") },
			condition: config, status: "False", message: "remove it", available: "True",
		},
		"ConfigRejectedByK0s": {
			change: func(s *state.State, p *plan.Plan) {
				p.ConfigReconciled = false
				s.ConfigStatus = clusterconfig.Status{Outcome: clusterconfig.OutcomeRejected, Message: "no such chart"}
			},
			condition: config, status: "False", message: "no such chart", available: "True",
		},
		"EndpointUnreachable": {
			change:    func(s *state.State, _ *plan.Plan) { s.Probe.StatusCode, s.Probe.Message = 0, "no route" },
			condition: endpoint, status: "False", message: "no route", available: "False",
		},
		"ClusterEndpointDiffers": {
			change: func(s *state.State, p *plan.Plan) {
				s.Cluster.Endpoint = clusterv1.APIEndpoint{Host: "192.0.2.99", Port: 6443}
				p.Endpoint.Endpoint = desired.Endpoint{Host: "10.0.0.1", Port: 6443}
			},
			condition: endpoint, status: "True", message: "the Cluster specifies 192.0.2.99:6443", available: "True",
		},
		"EtcdDown": {
			change:    func(s *state.State, _ *plan.Plan) { s.Etcd.Members[0].Pod = nil },
			condition: etcdHealth, status: "False", message: "Waiting for etcd", available: "False",
		},
		"EtcdHasLearner": {
			change: func(s *state.State, p *plan.Plan) {
				list := []etcd.Member{{ID: 1}, {ID: 2, Learner: true}}
				s.Probe.Etcd.Members, s.Etcd.Members[0].Entry = list, &list[0]
				s.Etcd.Members = append(
					s.Etcd.Members,
					&state.Member{Ordinal: 1, StatefulSet: &appsv1.StatefulSet{}, Entry: &list[1]},
				)
				p.EtcdStep = etcd.Step{Kind: etcd.Promote, Message: "promoting member 1"}
			},
			condition: etcdHealth, status: "True", message: "promoting member 1", available: "True",
		},
		"AllClaimsDeleted": {
			change: func(s *state.State, _ *plan.Plan) {
				s.Etcd.Members[0].Volume = deletedVolume
				s.Etcd.Members = append(s.Etcd.Members, &state.Member{Ordinal: 1, Volume: deletedVolume})
			},
			condition: etcdHealth, status: "False", message: "etcd cannot restart", available: "False",
		},
		"ClaimOfEarlierClusterDeleted": {
			change: func(s *state.State, _ *plan.Plan) {
				s.Identity, s.Etcd.Members = desired.Identity{}, []*state.Member{{Volume: deletedVolume}}
			},
			condition: etcdHealth, status: "False", message: "Waiting for etcd", available: "False",
		},
		"EtcdHasNoQuorum": {
			change: func(s *state.State, _ *plan.Plan) {
				s.Etcd.Members = append(s.Etcd.Members, &state.Member{Ordinal: 1, StatefulSet: &appsv1.StatefulSet{}})
			},
			condition: etcdHealth, status: "False", message: "1 of 2 members ready, 2 required", available: "False",
		},
		"EtcdFull": {
			change: func(s *state.State, _ *plan.Plan) {
				s.Probe.Etcd = etcd.Report{Alarm: etcddb.AlarmNoSpace, FullPercent: 90}
			},
			condition: etcdHealth, status: "False", message: "etcd.persistence.size or delete", available: "False",
		},
		"EtcdFullAtMaxQuota": {
			change: func(s *state.State, _ *plan.Plan) {
				claim := &corev1.PersistentVolumeClaim{}
				claim.Spec.Resources.Requests = corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("20Gi")}
				s.Probe.Etcd.Alarm, s.Etcd.Members[0].Volume = etcddb.AlarmNoSpace, state.VolumeOf(claim)
			},
			condition: etcdHealth, status: "False", message: "except deletions; delete unneeded objects", available: "False",
		},
		"EtcdNearlyFull": {
			change:    func(s *state.State, _ *plan.Plan) { s.Probe.Etcd.FullPercent = 80 },
			condition: etcdHealth, status: "True", message: "more than 80% full", available: "True",
		},
		"EtcdCorrupt": {
			change: func(s *state.State, _ *plan.Plan) {
				s.Probe.Etcd.Alarm, s.Etcd.Members[0].Pod = etcddb.AlarmCorrupt, nil
			},
			condition: etcdHealth, status: "False", message: "restore a snapshot", available: "False",
		},
		"PodRejected": {
			change: func(s *state.State, p *plan.Plan) {
				s.K0s.Pods = nil
				p.Deployment.Status.Conditions = []appsv1.DeploymentCondition{{
					Type: appsv1.DeploymentReplicaFailure, Status: corev1.ConditionTrue, Message: "must specify limits.cpu",
				}}
			},
			condition: components, status: "False", message: "rejected the pod: must specify limits.cpu", available: "False",
		},
		"NewPodFails": {
			change: func(s *state.State, p *plan.Plan) {
				next := newPod("new", "b", corev1.ConditionFalse)
				next.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "k0s", State: corev1.ContainerState{
					Terminated: &corev1.ContainerStateTerminated{ExitCode: 1, Message: "starting\nError: unknown flag\n"},
				}}}
				s.K0s.Pods, p.Deployment.Spec.Template.Spec = append(s.K0s.Pods, next), next.Spec
			},
			condition: rolling, status: "True", message: "container k0s exited with code 1: unknown flag", available: "True",
		},
		"DeferredUpdate": {
			change:    func(_ *state.State, p *plan.Plan) { p.DeferredUpdates = []string{"k0s"} },
			condition: rolling, status: "False", message: "spec.rollout.after", available: "True",
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, p := healthy()
			tc.change(s, p)
			target := s.ControlPlane.DeepCopy()
			report.Status(target, s, p)
			available, got := conditions.Get(target, controlplanev1.AvailableCondition), conditions.Get(target, tc.condition)
			assert.Equal(t, tc.available, available.Status, available.Message)
			assert.Equal(t, tc.status, got.Status, got.Message)
			assert.Contains(t, got.Message, tc.message)
		})
	}
}
