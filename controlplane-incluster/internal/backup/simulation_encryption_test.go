// SPDX-License-Identifier: Apache-2.0

package backup_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/testenv/states"
	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/encryption/rewrite"
	"github.com/k0smotron/k0smotron/shared/testenv/exhaustive"
	"github.com/k0smotron/k0smotron/shared/testenv/secretstore"
)

// keyState models the Secrets of the workload cluster and the keys in each k0s pod.
type keyState struct {
	store   secretstore.Store
	servers map[string]secretstore.Server
	// snapshot is the content of every restored dataset, and in is the dataset that store describes.
	snapshot secretstore.Data
	in       *dataset
	// earlier is the Secret with the keys before the rotation.
	earlier *corev1.Secret
	rolling bool
}

// rollK0s replaces one pod per round. A terminating pod serves for one more round.
func (s *simulator) rollK0s() {
	before := len(s.K0s.Pods)
	s.K0s.Pods = slices.DeleteFunc(s.K0s.Pods, func(pod corev1.Pod) bool { return pod.DeletionTimestamp != nil })
	if s.keys.rolling = len(s.K0s.Pods) != before; s.K0s.Deployment == nil {
		return
	}
	replicas := int(*s.K0s.Deployment.Spec.Replicas)
	revision := desired.RevisionName(s.K0s.Deployment.Spec.Template.Spec)
	if updated, _ := s.K0s.PodsByRevision(s.K0s.Deployment); len(updated) < replicas {
		pod := s.AddK0sPod(string(s.newUID()), corev1.ConditionTrue)
		s.keys.servers[pod.Name], s.keys.rolling = secretstore.NewServer(
			s.Secret(revision).Data["encryption-config.key"],
		), true
	}
	if len(s.K0s.Pods) > replicas {
		oldest := slices.IndexFunc(
			s.K0s.Pods,
			func(pod corev1.Pod) bool { return desired.RevisionName(pod.Spec) != revision },
		)
		s.K0s.Pods[max(0, oldest)].DeletionTimestamp, s.keys.rolling = new(metav1.NewTime(s.Now)), true
	}
}

// serveSecrets reads and writes through every API server. live may be nil.
func (s *simulator) serveSecrets(live *dataset) {
	if secret := s.EncryptionSecret; secret != nil && secret.DeletionTimestamp != nil && len(secret.Finalizers) == 0 {
		s.EncryptionSecret = nil
	}
	k := s.keys
	if live == nil {
		return
	}
	if live != k.in {
		k.in, k.store.Data = live, k.snapshot
	}
	servers := make([]secretstore.Server, 0, len(s.K0s.Pods))
	for i := range s.K0s.Pods {
		s.SetReady(&s.K0s.Pods[i], corev1.ConditionTrue)
		servers = append(servers, k.servers[s.K0s.Pods[i].Name])
	}
	require.NoError(s.t, k.store.Serve(servers...))
	s.Probe.Encryption = k.store.Progress
}

func (s *simulator) addGeneration(delta int32) {
	s.ControlPlane.Spec.SecretsEncryption.KeyGeneration += delta
}

func (s *simulator) rollBackKeys() {
	s.request("first", oldSnapshot, "")
	s.settle()
	require.NotSame(s.t, s.original, s.serving, "%+v", s.result("first"))
}

func keyActors() []secondActor {
	deleteKeys := func(s *simulator) { s.EncryptionSecret.DeletionTimestamp = new(metav1.NewTime(s.Now)) }
	return append(secondActors()[:3], []secondActor{
		{name: "DeleteKeys", act: func(s *simulator) { deleteKeys(s); s.run(1) }},
		{name: "DeleteBothCopies", act: func(s *simulator) {
			deleteKeys(s)
			s.K0s.Deployment, s.K0s.Revision, s.K0s.RevisionSecrets = nil, nil, nil
		}},
		{name: "RestoreEarlierKeys", act: func(s *simulator) { s.EncryptionSecret = s.keys.earlier }},
		{name: "RevertSpec", act: func(s *simulator) { s.addGeneration(-1) }},
		{name: "RevertSpecBriefly", act: func(s *simulator) { s.addGeneration(-1); s.run(4); s.addGeneration(1) }},
		{name: "RaiseAgain", act: func(s *simulator) { s.addGeneration(1) }},
		{name: "Hibernate", act: func(s *simulator) { s.SetSpec("replicas: 0"); s.settle(); s.SetSpec("replicas: 3") }},
		{name: "RollBack", act: (*simulator).rollBackKeys},
		{name: "RollBackAndRevertSpec", act: func(s *simulator) { s.addGeneration(-1); s.rollBackKeys() }},
		{name: "RollBackToThisStep", act: func(s *simulator) {
			s.keys.snapshot = s.keys.store.Data
			s.settle()
			s.rollBackKeys()
		}},
	}...)
}

// With three API servers, the manager exits after each write of enabling encryption and of a rotation, and each second
// actor acts before it starts again. Without EXHAUSTIVE=1, the actors take turns instead.
func TestSimulation_InterruptsKeyRotation(t *testing.T) {
	t.Parallel()
	for from, name := range []string{"Enable", "Rotate"} {
		for i, actor := range keyActors() {
			t.Run(name+"/"+actor.name, func(t *testing.T) {
				t.Parallel()
				writes, stride := 1, 1
				if !exhaustive.Enabled() {
					writes, stride = 1+i, len(keyActors())
				}
				for more := true; more; writes += stride {
					more = false
					t.Run(fmt.Sprint(writes), func(t *testing.T) { more = interruptRotation(t, int32(from), writes, actor) })
				}
			})
		}
	}
}

// interruptRotation returns false if the rotation needs fewer writes.
func interruptRotation(t *testing.T, from int32, writes int, actor secondActor) bool {
	t.Helper()
	s, k := newSimulator(t, newVersion, 1), &keyState{servers: map[string]secretstore.Server{}}
	s.keys, s.K0s.Pods = k, nil
	s.Rewrite = func() { k.store.Submit(rewrite.Task{Rotation: encryption.Read(s.EncryptionSecret.Data).Rotation}) }
	s.SetSpec("replicas: 3")
	s.addGeneration(from)
	s.settle()
	k.snapshot, k.earlier = k.store.Data, s.EncryptionSecret.DeepCopy()

	s.addGeneration(1)
	interrupted := s.run(writes)
	actor.act(s)
	s.settle()
	s.Wait(2 * time.Minute)
	s.settle()
	generation := s.ControlPlane.Spec.SecretsEncryption.KeyGeneration
	require.NoError(t, k.store.CheckGeneration(generation))
	if generation > 0 {
		s.Decide().Expect(states.True(encryption.SecretsEncryptedCondition))
	}
	require.Len(t, s.K0s.Pods, 3)
	require.Nil(t, s.EncryptionSecret.DeletionTimestamp)
	return interrupted
}
