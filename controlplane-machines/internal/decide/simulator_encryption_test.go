// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/decide"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/k0snode"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/state"
	"github.com/k0smotron/k0smotron/shared/encryption"
	"github.com/k0smotron/k0smotron/shared/encryption/rewrite"
	"github.com/k0smotron/k0smotron/shared/identity"
	"github.com/k0smotron/k0smotron/shared/testenv/exhaustive"
	"github.com/k0smotron/k0smotron/shared/testenv/secretstore"
)

// keyState is the part of a simulation that concerns Secret encryption. It is nil in scenarios without encryption.
type keyState struct {
	secret *corev1.Secret
	// versions are all earlier versions of secret, which a backup tool can put back.
	versions []*corev1.Secret
	decision encryption.Decision
	store    secretstore.Store
	// snapshots are backups of the workload cluster. Every new API server must be able to read them.
	snapshots []secretstore.Data
	random    *rand.ChaCha8
}

// TestSimulation_KeyRotation adds changes of the key generation, and a second actor, to the scenarios of TestSimulation.
func TestSimulation_KeyRotation(t *testing.T) {
	t.Parallel()
	count, seen := envUint(t, "SIMULATION_RUNS", exhaustive.Simulations(1_000)/5), map[string]int{}
	if testing.Short() || raceDetector {
		count = 10
	}
	for seed := range count {
		sc := newScenario(seed + 1).withKeyRotations()
		result := sc.run(decide.Checks(), nil)
		if result.violation != "" {
			sc = sc.minimize(func(sc scenario) bool { return sc.run(decide.Checks(), nil).violation != "" })
			require.Failf(t, result.violation, "seed %d:\n%s", sc.seed, sc.trace(decide.Checks()))
		}
		for _, name := range result.coverage {
			seen[name]++
		}
	}
	if count <= 10 {
		return // The sample is too small to cover every situation.
	}
	for _, reason := range []string{"DistributingKey", "SwitchingKey", "RewritingSecrets", "Encrypted"} {
		for _, kind := range append(keySteps(), "restart", "replace control plane", "restore") {
			assert.NotZero(t, seen[kind+" during "+reason], "no scenario covered %s during %s", kind, reason)
		}
	}
}

// TestSimulation_RestoreDuringKeyRotation starts a rollback, or loses all controllers, before each reconcile of a
// rotation. A crash and one more fault then interrupt the restore.
func TestSimulation_RestoreDuringKeyRotation(t *testing.T) {
	t.Parallel()
	faults := append(keySteps(), "replace control plane", "copy", "lose status")
	for round, stage := 0, ""; stage != "Encrypted"; round++ {
		require.Less(t, round, 500, "the rotation does not complete")
		sim := newSimulator(profile{seed: 1, members: 3, replicas: 3}, decide.Checks(), nil)
		sim.enableRestores()
		sim.step(step{kind: "key generation", arg: 1})
		sim.converge()
		sim.step(step{kind: "key generation", arg: 2})
		sim.runRounds(1 + round)
		stage = sim.keyReason()
		mode := controlplanev1.RestoreModeRollback
		if round%2 == 1 {
			mode = controlplanev1.RestoreModeControllersLost
			for _, n := range sim.nodes {
				sim.down(n)
			}
		}
		sim.requestRestore(mode)
		sim.runRounds(round % (restoreRounds - 1))
		sim.reconcile(reconcileFaults{crash: round % 3})
		sim.step(step{kind: faults[round%len(faults)], arg: round})
		sim.runRounds(2 * restoreRounds)
		sim.recoverFromRestore()
		sim.checkRotationEnded()
		require.Empty(t, sim.violation, "round %d", round)
		require.NotZero(t, sim.restores.started, "round %d", round)
	}
}

func keySteps() []string {
	return []string{"key generation", "delete keys", "outdated keys", "revert data"}
}

// withKeyRotations interrupts rotations while the cluster is still healthy, and then between the other steps.
func (sc scenario) withKeyRotations() scenario {
	r := rand.New(rand.NewPCG(sc.seed, 5))
	first := []step{{kind: "key generation", arg: 1}}
	for range 6 {
		kind := pick(r, append(keySteps(), "key generation", "restart", "replace control plane", "backup", "restore")...)
		first = append(first, step{kind: "rotate", arg: r.IntN(1 << 20)}, step{kind: kind, arg: r.IntN(1 << 20)})
		sc.steps = slices.Insert(sc.steps, r.IntN(len(sc.steps)), step{kind: pick(r, keySteps()...), arg: r.IntN(1 << 20)})
	}
	sc.steps = append(first, sc.steps...)
	return sc
}

func (sim *simulator) keyReason() string {
	return sim.keys.decision.Condition(encryption.Workload{Reachable: true, Progress: sim.keys.store.Progress}).Reason
}

// keyStep reports whether it has executed the step.
func (sim *simulator) keyStep(s step) bool {
	if sim.keys == nil && s.kind == "key generation" {
		sim.keys = &keyState{random: rand.NewChaCha8([32]byte{})}
	}
	k := sim.keys
	if k == nil {
		return false
	}
	sim.cover(s.kind + " during " + sim.keyReason())
	k.snapshots = slices.Compact(append(k.snapshots, k.store.Data))
	switch {
	case s.kind == "key generation":
		sim.updateSpec(s.kind, func(spec *controlplanev1.K0sControlPlaneSpec) {
			spec.SecretsEncryption.KeyGeneration = int32(s.arg % 4)
		})
	case s.kind == "rotate":
		sim.runRotation(s.arg)
	case s.kind == "delete keys" && k.secret != nil:
		k.secret = k.secret.DeepCopy()
		k.secret.DeletionTimestamp = new(metav1.NewTime(at(sim.now)))
	case s.kind == "outdated keys" && k.secret != nil && sim.hasSpareKeys():
		k.secret = k.versions[s.arg%len(k.versions)]
	case s.kind == "revert data":
		k.store.Data = k.snapshots[s.arg%len(k.snapshots)]
	default:
		return false
	}
	sim.log("%s %d", s.kind, s.arg%4)
	return true
}

func (sim *simulator) hasSpareKeys() bool {
	return sim.recovery != nil &&
		len(encryption.KeysIn(sim.recovery.Data).Lacking(encryption.KeysIn(sim.keys.secret.Data).Names())) == 0
}

// runRotation reconciles with faults, until the next stage or for a random time.
func (sim *simulator) runRotation(arg int) {
	r, stage := sim.newRand(5, arg), sim.keyReason()
	sim.keys.store.Fail = func(string) error { return map[int]error{0: errors.New("timeout")}[r.IntN(20)] }
	for range 1 + r.IntN(200) {
		sim.reconcile(reconcileFaults{cacheAge: pick(r, 0, 0, 0, 2), crash: r.IntN(60), unreachable: r.IntN(40) == 0})
		if sim.advance(tick); arg%2 == 0 && sim.keyReason() != stage {
			break
		}
	}
	sim.keys.store.Fail = nil
}

func (sim *simulator) decideKeys(o state.Objects) encryption.Decision {
	if sim.keys == nil || o.ControlPlane == nil || !sim.cp.DeletionTimestamp.IsZero() {
		return encryption.Decision{}
	}
	in := o.EncryptionInput(sim.recovery)
	in.Secret = sim.keys.secret
	d, _ := encryption.Decide(in, sim.keys.random)
	return d
}

// reconcileKeys performs the writes for the keys, and returns true if the reconcile should end.
func (sim *simulator) reconcileKeys(cached management, workload *k0snode.Objects, writes *writer) bool {
	k := sim.keys
	if k == nil {
		return false
	}
	if k.decision = sim.objects(cached, workload).Encryption; k.decision.Problem != "" {
		sim.violate("a key was lost: %s", k.decision.Problem)
	}
	if !k.decision.Ready() {
		sim.updateCache()
		sim.storeKeys(sim.objects(management{cp: cached.cp, nodes: sim.cache[sim.newest].nodes}, workload).Encryption, writes)
		return true
	}
	progress := encryption.Workload{Reachable: workload != nil && sim.initialized, Progress: k.store.Progress}
	if k.decision.NeedsRewrite(progress) {
		writes.write(func() { k.store.Submit(rewrite.Task{Rotation: k.decision.Rotation}) }, "rewrites Secrets")
	}
	if sim.recovery != nil && len(k.decision.Keys) > 0 && identity.Annotated(sim.cp).Initialized() && !writes.dead {
		sim.recovery = desired.RecoverySecret(
			desired.Params{Cluster: sim.cluster, ControlPlane: sim.cp, Encryption: k.decision}, nil)
	}
	return false
}

func (sim *simulator) storeKeys(d encryption.Decision, writes *writer) {
	k := sim.keys
	if d.Write == encryption.Recreate {
		writes.write(func() { k.secret = nil }, "releases the deleted keys")
	}
	if d.Write == encryption.Keep {
		return
	}
	writes.write(func() {
		k.versions = append(k.versions, k.secret)
		if d.Write == encryption.Update {
			k.secret = d.Updated(k.secret)
		} else {
			k.secret = d.NewSecret(client.ObjectKeyFromObject(sim.cluster), "keys")
		}
	}, "stores the keys: %s", d.Cause)
}

// deliverKeys gives a new config the keys that are stored at that time.
func (sim *simulator) deliverKeys(n *node) {
	if sim.keys == nil || len(sim.keys.decision.Keys) == 0 {
		n.apiServer = secretstore.NewServer(nil)
		return
	}
	params := desired.Params{Cluster: sim.cluster, ControlPlane: sim.cp, Encryption: sim.keys.decision}
	config, _ := desired.ControllerConfig(params, n.name, n.config.Spec.Role, desired.Configuration{})
	n.config.Spec.SecretsEncryption = config.Spec.SecretsEncryption
	n.apiServer = secretstore.NewServer(
		encryption.KeysIn(sim.keys.secret.Data).Config(encryption.Setup(config.Spec.SecretsEncryption)))
	for _, snapshot := range sim.keys.snapshots {
		if err := (&secretstore.Store{Data: snapshot}).Serve(n.apiServer); err != nil {
			sim.violate("%s could not restore a backup: %v", n.name, err)
		}
	}
}

// serveSecrets reads and writes through every running API server.
func (sim *simulator) serveSecrets() {
	if sim.keys == nil || !sim.serves() {
		return
	}
	var servers []secretstore.Server
	for _, n := range sim.nodes {
		if n.running && n.serving {
			servers = append(servers, n.apiServer)
		}
	}
	if err := sim.keys.store.Serve(servers...); err != nil {
		sim.violate("%v", err)
	}
}

func (sim *simulator) checkRotationEnded() {
	if sim.keys == nil {
		return
	}
	err := sim.keys.store.CheckGeneration(sim.cp.Spec.SecretsEncryption.KeyGeneration)
	if reason := sim.keyReason(); err != nil || !slices.Contains([]string{"", "Encrypted", "EncryptionDisabled"}, reason) {
		sim.violate("stuck: the rotation reports %s: %v", reason, err)
	}
}
