// SPDX-License-Identifier: Apache-2.0

// Package states builds snapshots of a hosted control plane, and runs table tests of the pure packages on them.
//
// The child objects in a snapshot come from the shipped decisions. Reads, defaults, validation, finalizers and field
// ownership are not simulated; package controller tests them with an API server.
package states

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clocktesting "k8s.io/utils/clock/testing"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/datastore"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/etcd"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/state"
	"github.com/k0smotron/k0smotron/shared/clusterconfig"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

const (
	// Address is the address of the load balancer.
	Address = "10.211.0.200"
	// Storage is the UID of kube-system in the workload cluster.
	Storage = "storage"
	// Kine is the spec of a control plane that uses an SQL database.
	Kine = "storage: {type: kine, kine: {dataSourceSecretName: database}}"
)

// Snapshot is the state of the control plane zoo/tiger.
type Snapshot struct {
	*state.State

	// Rewrite optionally executes plan.RewriteSecrets.
	Rewrite func()

	t *testing.T
	// unobserved contains the child objects that are not part of a State, by kind and name.
	unobserved map[string]client.Object
}

// New returns a control plane whose only child is a Service with an address. spec is passed to [Snapshot.SetSpec].
func New(t *testing.T, spec string) *Snapshot {
	t.Helper()
	s := &Snapshot{t: t, unobserved: map[string]client.Object{}, State: &state.State{
		Now:      testenv.Now,
		Provider: desired.Provider{Image: "example.org/manager:v0.1.0"},
		Cluster:  &state.Cluster{Name: testenv.ClusterName, UID: "cluster"},
		ControlPlane: &controlplanev1.K0smotronControlPlane{ObjectMeta: metav1.ObjectMeta{
			Namespace: "zoo", Name: testenv.ClusterName, UID: "control-plane", Annotations: map[string]string{},
		}},
		PairSecrets: map[pki.Purpose]*corev1.Secret{},
		Settings:    state.Settings{Contents: desired.Contents{}},
	}}
	s.SetSpec("{version: v1.36.3+k0s.2, service: {type: LoadBalancer}}")
	s.SetSpec(spec)
	for _, purpose := range pki.Purposes() {
		if purpose != pki.EtcdCA || datastore.For(s.State).Requirements().ManagedEtcd {
			s.PairSecrets[purpose] = nil
		}
	}
	if s.ControlPlane.Spec.Storage.Type == controlplanev1.StorageTypeKine {
		s.SetDataSource("postgres://user:password@database/tiger")
	}
	s.Service = s.DesiredService()
	s.Service.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: Address}}
	return s
}

// Available returns an initialized, healthy and idle control plane.
func Available(t *testing.T, spec string) *Snapshot {
	t.Helper()
	return New(t, spec).Start()
}

// Start makes a new control plane available.
func (s *Snapshot) Start() *Snapshot {
	s.t.Helper()
	s.Advance()
	s.Probe.StatusCode, s.Probe.Storage, s.Probe.ConfigHash = http.StatusOK, Storage, "live"
	s.ConfigStatus.Outcome = clusterconfig.OutcomeReconciled
	if len(s.Etcd.Members) > 0 {
		peerURL := etcd.URL(s.Names().EtcdMemberHost(s.Names().EtcdMember(0)), etcd.PeerPort)
		s.Member(0).Entry = &etcd.Member{ID: 1, PeerURL: peerURL, Leader: true}
	}
	s.Settle()
	s.Decide().Expect(True(controlplanev1.AvailableCondition))
	return s
}

// Settle runs the pods and advances until no write is left. It returns all writes.
func (s *Snapshot) Settle() []string {
	s.t.Helper()
	var writes []string
	for idle := 0; idle < 2; idle++ { // Some decisions depend on the status from the previous reconcile.
		require.Less(s.t, len(writes), 200, "the control plane never becomes idle: %v", writes)
		s.RunK0s()
		s.RunEtcd()
		if next := s.Advance().Writes; len(next) > 0 {
			writes, idle = append(writes, next...), -1
		}
	}
	return writes
}

// SetSpec sets the spec fields that a YAML document contains.
func (s *Snapshot) SetSpec(document string) {
	s.t.Helper()
	require.NoError(s.t, yaml.UnmarshalStrict([]byte(document), &s.ControlPlane.Spec))
	s.Settings.Draft, s.Settings.Err = desired.NewDraft(s.Names(), s.ControlPlane.Spec)
	require.NoError(s.t, s.Settings.Err)
}

// SetDataSource sets the kine Secret.
func (s *Snapshot) SetDataSource(url string) {
	s.DatastoreSecret = &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Name: "database", Labels: contract.ClusterLabels(s.Cluster.Name)},
		Data:       map[string][]byte{controlplanev1.KineDataSourceKey: []byte(url)},
	}
}

// Wait advances the time.
func (s *Snapshot) Wait(d time.Duration) { s.Now = s.Now.Add(d) }

// Issuer returns an issuer at the time of the snapshot.
func (s *Snapshot) Issuer() pki.Issuer {
	return pki.Issuer{Clock: clocktesting.NewFakePassiveClock(s.Now), Random: rand.Reader}
}

// RunK0s completes the rollout of the k0s Deployment.
func (s *Snapshot) RunK0s() {
	s.K0s.Pods = nil
	for i := range *s.K0s.Deployment.Spec.Replicas {
		s.AddK0sPod(fmt.Sprint("k0s-", i), corev1.ConditionTrue)
	}
}

// AddK0sPod adds a pod from the template of the k0s Deployment.
func (s *Snapshot) AddK0sPod(name string, ready corev1.ConditionStatus) *corev1.Pod {
	s.K0s.Pods = append(s.K0s.Pods, *s.newPod(name, s.K0s.Deployment.Spec.Template, ready))
	return &s.K0s.Pods[len(s.K0s.Pods)-1]
}

// SetReady changes the readiness of a pod.
func (s *Snapshot) SetReady(pod *corev1.Pod, ready corev1.ConditionStatus) {
	pod.Status.Conditions = []corev1.PodCondition{
		{Type: corev1.PodReady, Status: ready, LastTransitionTime: metav1.NewTime(s.Now)},
	}
}

func (s *Snapshot) newPod(name string, template corev1.PodTemplateSpec, ready corev1.ConditionStatus) *corev1.Pod {
	pod := (&corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}).DeepCopy()
	pod.Name = name
	s.SetReady(pod, ready)
	return pod
}

// RunEtcd completes the rollout of every etcd StatefulSet. Only the pods of voters become ready.
func (s *Snapshot) RunEtcd() {
	for _, m := range s.Etcd.Members {
		set, name := m.StatefulSet, s.Names().EtcdMember(m.Ordinal)
		if m.Pod = nil; set == nil || *set.Spec.Replicas == 0 {
			continue
		}
		if m.Volume.Claim == nil {
			s.AddVolume(m.Ordinal)
		}
		m.Pod = s.newPod(name, set.Spec.Template, corev1.ConditionFalse)
		if m.Entry == nil {
			continue
		}
		if m.Entry.Name = name; !m.Entry.Learner {
			s.SetReady(m.Pod, corev1.ConditionTrue)
			set.Status.ReadyReplicas = 1
		}
	}
}

// LoseQuorum makes all etcd pods unready and the member list unavailable.
func (s *Snapshot) LoseQuorum() {
	for _, m := range s.Etcd.Members {
		m.Entry, m.StatefulSet.Status.ReadyReplicas = nil, 0
		s.SetReady(m.Pod, corev1.ConditionFalse)
	}
}

// AddVolume adds the claim of an etcd member.
func (s *Snapshot) AddVolume(ordinal int) *corev1.PersistentVolumeClaim {
	claim := desired.Etcd{Names: s.Names()}.EtcdClaim(ordinal)
	s.Member(ordinal).Volume = state.VolumeOf(claim)
	return claim
}

// Member returns the etcd member with an ordinal, and adds it if necessary.
func (s *Snapshot) Member(ordinal int) *state.Member {
	if found := s.MembersWhere(func(m *state.Member) bool { return m.Ordinal == ordinal }); len(found) > 0 {
		return found[0]
	}
	added := &state.Member{Ordinal: ordinal}
	s.Etcd.Members = append(s.Etcd.Members, added)
	slices.SortFunc(s.Etcd.Members, func(a, b *state.Member) int { return a.Ordinal - b.Ordinal })
	return added
}

// derive updates the fields of the State that repeat the content of other fields.
func (s *Snapshot) derive() {
	var err error
	s.Identity, err = desired.RecordedIdentity(s.ClusterMeta(), s.ControlPlane, s.IdentitySecret)
	require.NoError(s.t, err)
	if deployment := s.K0s.Deployment; deployment != nil {
		s.K0s.Revision, err = desired.ReadRevision(s.Secret(desired.RevisionName(deployment.Spec.Template.Spec)))
		require.NoError(s.t, err)
	}
	s.Backup.Restores, err = state.RecordedRestores(s.IdentitySecret, s.ControlPlane)
	require.NoError(s.t, err)
	s.Etcd.Pods, s.Probe.Etcd.Members = nil, nil
	for _, m := range s.Etcd.Members {
		m.Volume = state.VolumeOf(m.Volume.Claim)
		if m.Pod != nil {
			s.Etcd.Pods = append(s.Etcd.Pods, *m.Pod)
		}
		if m.Entry != nil {
			s.Probe.Etcd.Members = append(s.Probe.Etcd.Members, *m.Entry)
		}
	}
	s.Etcd.Members = s.MembersWhere(func(m *state.Member) bool { return *m != state.Member{Ordinal: m.Ordinal} })
}
