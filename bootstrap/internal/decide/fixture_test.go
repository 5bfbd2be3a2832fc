// SPDX-License-Identifier: Apache-2.0

package decide_test

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/bootstrap/internal/decide"
	"github.com/k0smotron/k0smotron/bootstrap/internal/report"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/k0sconfig"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

const name = "tiger-x7k2p"

const (
	dataCondition         = bootstrapv1.DataSecretAvailableCondition
	certificatesCondition = bootstrapv1.CertificatesAvailableCondition
	joinableCondition     = bootstrapv1.ControlPlaneJoinableCondition
)

// snapshot is a State and the Machine from which its owner is derived.
type snapshot struct {
	state.State

	machine *clusterv1.Machine
}

// given describes a State. The first change must be worker, first or joining, which pass all preflight checks.
type given []func(*snapshot)

func (g given) build(t *testing.T) *state.State {
	t.Helper()
	pair, err := pki.Issuer{Clock: testenv.Clock(), Random: rand.Reader}.Pair(pki.KubernetesCA)
	require.NoError(t, err)
	s := &snapshot{machine: testenv.Machine("test", name)}
	s.machine.UID, s.machine.Spec.Version, s.machine.Spec.Bootstrap.DataSecretName = "machine", "v1.36.3", nil
	s.Now, s.JoinTimeout = testenv.Now, 15*time.Minute
	s.Cluster.Value = testenv.Cluster("test", testenv.Initialized("10.0.0.10", 6443))
	s.JoinInfo.Value = contract.JoinInfo{WorkerURL: "https://10.0.0.10:6443", CA: pair.Cert}
	s.Certificates.Value = map[pki.Purpose]pki.Pair{}
	for _, purpose := range pki.Purposes() {
		s.Certificates.Value[purpose] = pair
	}
	for _, change := range g {
		change(s)
	}
	s.Owner.Value = state.MachineOwner(s.machine)
	return &s.State
}

// evaluate returns the decision and the config with the resulting status.
func (g given) evaluate(t *testing.T) (decide.Decision, state.Config) {
	t.Helper()
	s := g.build(t)
	d := decide.Next(s)
	report.SetStatus(s.Config, s, d, nil)
	return d, s.Config
}

// describe formats a condition as "Status Reason: message".
func describe(config state.Config, conditionType string) string {
	condition := conditions.Get(config, conditionType)
	return string(condition.Status) + " " + condition.Reason + ": " + condition.Message
}

func (s *snapshot) setConfig(config state.Config) {
	config.SetName(name)
	config.SetUID("config")
	s.Config, s.Spec = config, state.SpecOf(config)
}

func worker(s *snapshot) { s.setConfig(&bootstrapv1.K0sWorkerConfig{}) }

func joining(s *snapshot) {
	s.setConfig(&bootstrapv1.K0sControllerConfig{})
	s.Controller.Role, s.machine.Labels[clusterv1.MachineControlPlaneLabel] = bootstrapv1.ControllerRoleJoining, ""
	s.Peers.Value = []clusterv1.Machine{peer("tiger-a", "10.0.0.11")}
}

func first(s *snapshot) {
	joining(s)
	uninitialized(s)
	s.Controller.Role, s.Peers.Value = bootstrapv1.ControllerRoleFirst, nil
}

// peer returns a healthy controller, modified by changes.
func peer(machineName, address string, changes ...func(*clusterv1.Machine)) clusterv1.Machine {
	machine := testenv.Machine("test", machineName,
		health(contract.APIServerHealthyCondition, conditions.True),
		health(contract.EtcdMemberHealthyCondition, conditions.True),
		health(contract.K0sControllerHealthyCondition, conditions.True))
	machine.Labels[clusterv1.MachineControlPlaneLabel] = ""
	machine.Status.Addresses = clusterv1.MachineAddresses{
		{Type: clusterv1.MachineExternalIP, Address: "203.0.113.11"}, {Type: clusterv1.MachineInternalIP, Address: address},
	}
	for _, change := range changes {
		change(machine)
	}
	return *machine
}

func health(conditionType string, status func(reason, message string) conditions.Result) func(*clusterv1.Machine) {
	return func(machine *clusterv1.Machine) { conditions.Set(machine, conditionType, status("Test", "")) }
}

func peers(machines ...clusterv1.Machine) func(*snapshot) {
	return func(s *snapshot) { s.Peers.Value = machines }
}

func initialized(s *snapshot) {
	s.Cluster.Value.Status.Initialization.ControlPlaneInitialized = new(true)
}

func uninitialized(s *snapshot) { s.Cluster.Value.Status.Initialization.ControlPlaneInitialized = nil }

func provisioned(s *snapshot) { s.machine.Spec.ProviderID = "openstack://r/1234" }

func joined(s *snapshot) { s.machine.Status.NodeRef.Name = "otter" }

func disconnected(s *snapshot) { s.WorkloadErr = errors.New("not connected") }

func otherVersion(s *snapshot) { s.Version = "v1.35.7+k0s.0" }

func hasToken(s *snapshot) {
	s.Token.Value = &jointoken.Record{Expires: s.Now.Add(jointoken.DefaultTTL)}
}

func hourLater(s *snapshot) { s.Now = s.Now.Add(time.Hour) }

func unrelatedSecret(s *snapshot) { s.Secret.Value = testenv.Secret("test", name, nil) }

func hasData(s *snapshot) {
	unrelatedSecret(s)
	s.Secret.Value.CreationTimestamp.Time = s.Now
	s.Secret.Value.OwnerReferences = []metav1.OwnerReference{{UID: s.Config.GetUID(), Controller: new(true)}}
}

func k0s(document string) func(*snapshot) {
	return func(s *snapshot) { s.ClusterConfig = state.Observe(k0sconfig.Parse([]byte(document))) }
}

// lockedBy creates the init lock. The holder does not exist unless holderExists follows.
func lockedBy(machineName, uid string) func(*snapshot) {
	return func(s *snapshot) {
		s.InitLock.Value = &corev1.ConfigMap{
			Data: map[string]string{state.InitLockMachineKey: machineName, state.InitLockMachineUIDKey: uid},
		}
	}
}

func holderExists(s *snapshot) {
	s.InitLockHolder.Value = testenv.Machine("test", s.InitLock.Value.Data[state.InitLockMachineKey])
}

// profile selects a worker profile and publishes ConfigMaps, given as "<profile>-<minor version>".
func profile(selected string, published ...string) func(*snapshot) {
	return func(s *snapshot) {
		s.Worker.WorkerProfile = selected
		for _, suffix := range published {
			s.WorkerConfigMaps.Value = append(s.WorkerConfigMaps.Value, "worker-config-"+suffix)
		}
	}
}

func infrastructure(kind string) func(*snapshot) {
	return func(s *snapshot) { s.machine.Spec.InfrastructureRef.Kind = kind }
}

func files(size int, paths ...string) func(*snapshot) {
	return func(s *snapshot) {
		for _, path := range paths {
			s.Inputs.Value.Files = append(s.Inputs.Value.Files,
				bootstrapdata.File{Path: path, Permissions: "0644", Content: []byte(incompressible(size))})
		}
	}
}

// incompressible returns size bytes of text that compresses poorly.
func incompressible(size int) string {
	var text strings.Builder
	for i := 0; text.Len() < size; i++ {
		sum := sha256.Sum256([]byte(strconv.Itoa(i)))
		text.WriteString(base64.StdEncoding.EncodeToString(sum[:]))
	}
	return text.String()[:size]
}
