// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/api/meta"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/state"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestJoiningController_CreatesBootstrapData(t *testing.T) {
	t.Parallel()
	f := newServerFixture(t, state.Controller)
	f.setUpJoining()
	assert.Equal(t, time.Minute, f.settle(), "the join status must be polled")
	assert.True(t, f.isReady())
	assert.Equal(t, "True Joinable", f.condition(joinableCondition))
	assert.Nil(t, f.lock(), "a joining controller must not acquire the init lock")

	join := f.joinToken()
	assert.Equal(t, jointoken.Controller, join.Role)
	assert.Equal(t, "https://10.0.0.11:9443", join.URL, "the URL must use the existing controller's internal address")
	assert.Equal(t, f.secret("tiger-ca").Data["tls.crt"], join.CA)
	record := f.secret(jointoken.RecordName(name))
	require.NotNil(t, record)
	assert.Equal(t, join.Token.ID, string(record.Data["token-id"]))
	tokens := f.tokens()
	require.Len(t, tokens, 1)
	assert.Equal(t, join.Token.SecretName(), tokens[0].Name)
	assert.Equal(t, "true", string(tokens[0].Data["usage-bootstrap-controller-join"]))
	assert.NotContains(t, string(f.secret(name).Data["value"]), "PRIVATE KEY")

	before := f.versions()
	for range 3 {
		f.settle()
	}
	assert.Equal(t, before, f.versions(), "nothing may be written")
}

func TestJoiningController_RecordsTokenBeforeUse(t *testing.T) {
	t.Parallel()
	f := newControllerFixture(t)
	f.setUpJoining()
	_, err := f.reconcile(name)
	require.NoError(t, err)
	assert.NotNil(t, f.secret(jointoken.RecordName(name)))
	assert.Empty(t, f.tokens(), "the reconcile must stop after recording the token")
	assert.Nil(t, f.secret(name))
}

// The stale cache shows a healthy controller. Joining through it could leave a partially added etcd member.
func TestJoiningController_BypassesStaleCache(t *testing.T) {
	t.Parallel()
	f := newControllerFixture(t)
	f.setUpJoining()
	staleCache := interceptor.NewClient(f.management, interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
			err := c.List(ctx, list, options...)
			if machines, ok := list.(*clusterv1.MachineList); ok {
				for i := range machines.Items {
					healthy(&machines.Items[i])
				}
			}
			return err
		},
	})
	f.changeMachine("tiger-a", func(machine *clusterv1.Machine) {
		conditions.Set(machine, contract.K0sControllerHealthyCondition, conditions.False("NotHealthy", ""))
	})
	f.useClients(staleCache, f.management)
	f.settle()
	assert.Equal(
		t,
		"False "+bootstrapv1.WaitingForHealthyControllerReason+": waiting for a healthy controller that this machine can join: "+
			"Machine tiger-a has K0sControllerHealthy=False",
		f.condition(joinableCondition),
	)
	assert.Nil(t, f.secret(jointoken.RecordName(name)))
	assert.Nil(t, f.secret(name))
}

func TestJoiningController_JoinsOldestPeer(t *testing.T) {
	t.Parallel()
	f := newControllerFixture(t)
	f.setUpJoining()
	f.create(member(f.namespace, "tiger-b", healthy, func(machine *clusterv1.Machine) {
		machine.Status.Addresses[1].Address = "10.0.0.12"
	}))
	f.settle()
	assert.Equal(t, "https://10.0.0.11:9443", f.joinToken().URL)
}

func TestJoiningController_SkipsIneligibleMachines(t *testing.T) {
	t.Parallel()
	for testName, change := range map[string]func(*clusterv1.Machine){
		"Deleted":        func(machine *clusterv1.Machine) { machine.Finalizers = []string{"test.example.com/hold"} },
		"Worker":         func(machine *clusterv1.Machine) { delete(machine.Labels, clusterv1.MachineControlPlaneLabel) },
		"AnotherCluster": func(machine *clusterv1.Machine) { machine.Labels[clusterv1.ClusterNameLabel] = "lion" },
		"EtcdUnreported": func(machine *clusterv1.Machine) {
			meta.RemoveStatusCondition(&machine.Status.Conditions, contract.EtcdMemberHealthyCondition)
		},
	} {
		t.Run(testName, func(t *testing.T) {
			t.Parallel()
			f := newControllerFixture(t)
			f.setUpJoining()
			require.NoError(t, f.management.Delete(t.Context(), f.machine("tiger-a")))
			machine := member(f.namespace, "tiger-b", healthy)
			change(machine)
			f.create(machine)
			if len(machine.Finalizers) > 0 {
				require.NoError(t, f.management.Delete(t.Context(), machine))
			}
			f.settle()
			assert.Contains(t, f.condition(joinableCondition), "False WaitingForHealthyController")
			assert.Nil(t, f.secret(name))
		})
	}
}

func TestKine_NeedsNoToken(t *testing.T) {
	t.Parallel()
	f := newControllerFixture(t)
	f.setUpJoining(k0s(`{"spec":{"storage":{"type":"kine","kine":{"dataSource":"postgres://u:p@h/db"}}}}`))
	require.NoError(t, f.management.Delete(t.Context(), f.secret("tiger-etcd")))
	f.changeMachine("tiger-a", func(machine *clusterv1.Machine) {
		meta.RemoveStatusCondition(&machine.Status.Conditions, contract.EtcdMemberHealthyCondition)
	})
	f.clusters.connected = nil
	assert.Zero(t, f.settle())
	assert.True(t, f.isReady())
	assert.NotContains(t, f.files(), "/etc/k0s/join-token")
	assert.Contains(t, f.files(), "/var/lib/k0s/pki/ca.key")
	assert.Nil(t, f.secret(jointoken.RecordName(name)))
}

func TestKine_ReadsDataSourceFromSecret(t *testing.T) {
	t.Parallel()
	f := newControllerFixture(t)
	f.setUpFirst(k0s(`{"spec":{"storage":{"type":"kine"}}}`), func(config *bootstrapv1.K0sControllerConfig) {
		config.Spec.KineDataSourceSecret = bootstrapv1.KeyReference{Name: "database", Key: "url"}
	})
	f.settle()
	assert.Equal(t, "False FileSourceMissing: spec.kineDataSourceSecret: Secret database does not exist; create it in "+
		"namespace "+f.namespace, f.condition(dataCondition))
	f.create(testenv.Secret(f.namespace, "database", map[string]string{"url": "postgres://u:hunter2@h/db\n"}))
	f.settle()
	assert.Contains(t, f.files()["/etc/k0s/k0s.yaml"], "dataSource: postgres://u:hunter2@h/db\n")
}

// With an external datastore, a controller can start after all others are deleted. While others exist, one must be healthy.
func TestKine_StartsWithoutPeers(t *testing.T) {
	t.Parallel()
	f := newControllerFixture(t)
	f.setUpJoining(k0s(`{"spec":{"storage":{"type":"kine","kine":{"dataSource":"postgres://u:p@h/db"}}}}`))
	f.changeMachine("tiger-a", func(machine *clusterv1.Machine) {
		conditions.Set(machine, contract.APIServerHealthyCondition, conditions.False("Test", ""))
	})
	f.clusters.connected = nil
	f.settle()
	assert.Contains(t, f.condition(joinableCondition), "False WaitingForHealthyController")
	assert.Nil(t, f.secret(name))

	require.NoError(t, f.management.Delete(t.Context(), f.machine("tiger-a")))
	cluster := f.cluster()
	cluster.Status.Initialization.ControlPlaneInitialized = nil // A restore from a backup drops the status.
	require.NoError(t, f.management.Status().Update(t.Context(), cluster))
	assert.Zero(t, f.settle())
	assert.True(t, f.isReady())
	assert.NotContains(t, f.files(), "/etc/k0s/join-token")
}

func TestJoiningController_ExtendsTokenUntilJoin(t *testing.T) {
	t.Parallel()
	f := newControllerFixture(t)
	f.setUpJoining()
	f.settle()
	secret := f.secret(name)
	for range 3 {
		f.clock.Step(8 * time.Minute)
		f.settle()
		tokens := f.tokens()
		require.Len(t, tokens, 1)
		expires, err := time.Parse(time.RFC3339, string(tokens[0].Data["expiration"]))
		require.NoError(t, err)
		assert.WithinDuration(t, f.clock.Now().Add(jointoken.DefaultTTL), expires, time.Second)
	}
	// An etcd learner is not yet a voting member and may need the token again.
	f.changeMachine(name, func(machine *clusterv1.Machine) {
		healthy(machine)
		conditions.Set(machine, contract.EtcdMemberHealthyCondition, conditions.False("Learner", ""))
	})
	f.settle()
	assert.Len(t, f.tokens(), 1)
	assert.Equal(t, secret.ResourceVersion, f.secret(name).ResourceVersion, "the bootstrap data must not change")
}

func TestJoiningController_RevokesTokenAfterJoin(t *testing.T) {
	t.Parallel()
	for testName, joined := range map[string]func(*clusterv1.Machine){
		"Healthy": healthy,
		"Node":    func(machine *clusterv1.Machine) { machine.Status.NodeRef.Name = "n" },
	} {
		t.Run(testName, func(t *testing.T) {
			t.Parallel()
			f := newControllerFixture(t)
			f.setUpJoining()
			f.settle()
			f.changeMachine(name, joined)
			assert.Zero(t, f.settle(), "no requeue is expected")
			assert.Empty(t, f.tokens())
			assert.Nil(t, f.secret(jointoken.RecordName(name)))
			assert.True(t, f.isReady())
		})
	}
}

func TestJoiningController_RemainsJoinedWhenUnhealthy(t *testing.T) {
	t.Parallel()
	f := newControllerFixture(t)
	f.setUpJoining()
	f.settle()
	f.changeMachine(name, healthy)
	f.settle()
	machine := f.machine(name)
	machine.Annotations = map[string]string{contract.ControllerAnnotation: `{"v":1,"membership":"joined"}`}
	require.NoError(t, f.management.Update(t.Context(), machine))
	f.changeMachine(name, func(machine *clusterv1.Machine) {
		for _, condition := range []string{contract.EtcdMemberHealthyCondition, contract.K0sControllerHealthyCondition} {
			conditions.Set(machine, condition, conditions.Unknown("Test", ""))
		}
	})
	before := f.versions()
	f.settle()
	assert.Equal(t, before, f.versions())
	assert.True(t, f.isReady())
}

func TestJoiningController_RevokesTokenOnMachineDeletion(t *testing.T) {
	t.Parallel()
	f := newControllerFixture(t)
	f.setUpJoining()
	f.settle()
	machine := f.machine(name)
	machine.Finalizers = []string{"test.example.com/hold"}
	require.NoError(t, f.management.Update(t.Context(), machine))
	require.NoError(t, f.management.Delete(t.Context(), machine))
	f.settle()
	assert.Empty(t, f.tokens())
	assert.Nil(t, f.secret(jointoken.RecordName(name)), "no new token may be created")
}

// The stale cache does not yet show the deletion of the Machine.
func TestJoiningController_DoesNotRestoreRevokedToken(t *testing.T) {
	t.Parallel()
	for testName, deleteMachine := range map[string]func(f *fixture, machine *clusterv1.Machine){
		"BeingDeleted": func(f *fixture, machine *clusterv1.Machine) {
			machine.Finalizers = []string{"test.example.com/hold"}
			require.NoError(f.t, f.management.Update(f.t.Context(), machine))
			require.NoError(f.t, f.management.Delete(f.t.Context(), machine))
		},
		"Gone": func(f *fixture, machine *clusterv1.Machine) {
			require.NoError(f.t, f.management.Delete(f.t.Context(), machine))
		},
	} {
		t.Run(testName, func(t *testing.T) {
			t.Parallel()
			f := newControllerFixture(t)
			f.setUpJoining()
			f.settle()
			known := f.machine(name)
			deleteMachine(f, f.machine(name))
			token := f.tokens()[0]
			require.NoError(t, f.clusters.connected.Delete(t.Context(), &token))
			staleCache := interceptor.NewClient(f.management, interceptor.Funcs{
				Get: func(
					ctx context.Context, c client.WithWatch, key client.ObjectKey, object client.Object, o ...client.GetOption,
				) error {
					if machine, ok := object.(*clusterv1.Machine); ok && key.Name == name {
						known.DeepCopyInto(machine)
						return nil
					}
					return c.Get(ctx, key, object, o...)
				},
			})
			f.useClients(staleCache, f.management)
			f.settle()
			assert.Empty(t, f.tokens())
			if testName == "Gone" {
				assert.NotNil(t, f.secret(jointoken.RecordName(name)), "the record must be retained for revocation")
			}
		})
	}
}

func TestJoiningController_KeepsDataWithoutHealthyPeer(t *testing.T) {
	t.Parallel()
	f := newControllerFixture(t)
	f.setUpJoining()
	f.settle()
	secret := f.secret(name)
	f.changeMachine("tiger-a", func(machine *clusterv1.Machine) {
		conditions.Set(machine, contract.APIServerHealthyCondition, conditions.Unknown("Test", ""))
	})
	config := f.controllerConfig(name)
	config.Spec.PreK0sCommands = []string{"echo new"}
	require.NoError(t, f.management.Update(t.Context(), config))
	f.settle()
	assert.True(t, f.isReady())
	assert.Equal(t, secret.ResourceVersion, f.secret(name).ResourceVersion)
}

// clusterctl move does not copy the status.
func TestJoiningController_RebuildsStatus(t *testing.T) {
	t.Parallel()
	f := newServerFixture(t, state.Controller)
	f.setUpJoining()
	f.settle()
	before := f.controllerConfig(name).Status
	config := f.controllerConfig(name)
	config.Status = bootstrapv1.ConfigStatus{}
	require.NoError(t, f.management.Status().Update(t.Context(), config))
	f.settle()
	assert.Equal(t, before.DataSecretName, f.controllerConfig(name).Status.DataSecretName)
	assert.Len(t, f.tokens(), 1)
}
