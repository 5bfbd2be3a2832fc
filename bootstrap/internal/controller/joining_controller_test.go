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
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestAJoiningControllerGetsItsData(t *testing.T) {
	t.Parallel()
	w := newControllers(t)
	w.joining()
	assert.Equal(t, time.Minute, w.settle(), "the join status must be polled")
	assert.True(t, w.isReady())
	assert.Equal(t, "True Joinable", w.condition(joinableCondition))
	assert.Nil(t, w.lock(), "a joining controller must not acquire the init lock")

	join := w.joinToken()
	assert.Equal(t, jointoken.Controller, join.Role)
	assert.Equal(t, "https://10.0.0.11:9443", join.URL, "the URL must use the existing controller's internal address")
	assert.Equal(t, w.secret("tiger-ca").Data["tls.crt"], join.CA)
	record := w.secret(jointoken.RecordName(name))
	require.NotNil(t, record)
	assert.Equal(t, join.Token.ID, string(record.Data["token-id"]))
	tokens := w.tokens()
	require.Len(t, tokens, 1)
	assert.Equal(t, join.Token.SecretName(), tokens[0].Name)
	assert.Equal(t, "true", string(tokens[0].Data["usage-bootstrap-controller-join"]))
	assert.NotContains(t, string(w.secret(name).Data["value"]), "PRIVATE KEY")

	before := w.versions()
	for range 3 {
		w.settle()
	}
	assert.Equal(t, before, w.versions(), "nothing may be written")
}

func TestTheTokenIsRecordedBeforeItIsUsedOfControllers(t *testing.T) {
	t.Parallel()
	w := newControllers(t)
	w.joining()
	_, err := w.reconcile(name)
	require.NoError(t, err)
	assert.NotNil(t, w.secret(jointoken.RecordName(name)))
	assert.Empty(t, w.tokens(), "the reconcile must stop after recording the token")
	assert.Nil(t, w.secret(name))
}

// The stale cache shows a healthy controller. Joining through it could leave a partially added etcd member.
func TestACacheThatIsBehindIsNotBelieved(t *testing.T) {
	t.Parallel()
	w := newControllers(t)
	w.joining()
	behind := interceptor.NewClient(env.Client, interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, options ...client.ListOption) error {
			err := c.List(ctx, list, options...)
			if machines, is := list.(*clusterv1.MachineList); is {
				for i := range machines.Items {
					healthy(&machines.Items[i])
				}
			}
			return err
		},
	})
	w.changeMachine("tiger-a", func(machine *clusterv1.Machine) {
		conditions.Set(machine, contract.K0sControllerHealthyCondition, conditions.False("NotHealthy", ""))
	})
	w.reads(behind, env.Client)
	w.settle()
	assert.Equal(t, "False "+bootstrapv1.WaitingForHealthyControllerReason+": waiting for a healthy controller that this machine can join: "+
		"Machine tiger-a has K0sControllerHealthy=False", w.condition(joinableCondition))
	assert.Nil(t, w.secret(jointoken.RecordName(name)))
	assert.Nil(t, w.secret(name))
}

func TestWhichMemberIsJoined(t *testing.T) {
	t.Parallel()
	address := func(address string) func(*clusterv1.Machine) {
		return func(machine *clusterv1.Machine) { machine.Status.Addresses[1].Address = address }
	}
	for testName, test := range map[string]struct {
		k0s    string
		change func(*world)
		want   string
	}{
		"Oldest": {
			change: func(w *world) { w.create(member(w.namespace, "tiger-b", healthy, address("10.0.0.12"))) },
			want:   "https://10.0.0.11:9443",
		},
		"SkipsUnhealthy": {
			change: func(w *world) {
				w.create(member(w.namespace, "tiger-b", healthy, address("10.0.0.12")))
				w.changeMachine("tiger-a", func(machine *clusterv1.Machine) {
					conditions.Set(machine, contract.K0sControllerHealthyCondition, conditions.Unknown("Test", ""))
				})
			},
			want: "https://10.0.0.12:9443",
		},
		"SkipsDeleting": {
			change: func(w *world) {
				w.create(member(w.namespace, "tiger-b", healthy, address("10.0.0.12")))
				w.leaves("tiger-a")
			},
			want: "https://10.0.0.12:9443",
		},
		"FallsBackToDeleting": {
			change: func(w *world) { w.leaves("tiger-a") },
			want:   "https://10.0.0.11:9443",
		},
		"IPv6": {
			change: func(w *world) { w.changeMachine("tiger-a", address("fd00::11")) }, want: "https://[fd00::11]:9443",
		},
		"PeerAddress": {
			change: func(w *world) {
				w.create(member(w.namespace, "tiger-b", healthy, func(machine *clusterv1.Machine) {
					machine.Annotations = map[string]string{contract.PeerAddressAnnotation: "192.0.2.12"}
				}))
				w.leaves("tiger-a")
			},
			want: "https://192.0.2.12:9443",
		},
		"NoAddress": {
			change: func(w *world) {
				w.changeMachine("tiger-a", func(machine *clusterv1.Machine) { machine.Status.Addresses = nil })
			},
			want: "https://10.0.0.10:9443",
		},
		"CustomPort": {
			k0s: `{"spec":{"api":{"k0sApiPort":19443}}}`, change: func(*world) {}, want: "https://10.0.0.11:19443",
		},
	} {
		t.Run(testName, func(t *testing.T) {
			t.Parallel()
			w := newControllers(t)
			w.joining(k0s(test.k0s))
			test.change(w)
			w.settle()
			assert.Equal(t, test.want, w.joinToken().URL)
		})
	}
}

func TestWhoIsNoMember(t *testing.T) {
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
			w := newControllers(t)
			w.joining()
			require.NoError(t, env.Client.Delete(t.Context(), w.machine("tiger-a")))
			machine := member(w.namespace, "tiger-b", healthy)
			change(machine)
			w.create(machine)
			if len(machine.Finalizers) > 0 {
				require.NoError(t, env.Client.Delete(t.Context(), machine))
			}
			w.settle()
			assert.Contains(t, w.condition(joinableCondition), "False WaitingForHealthyController")
			assert.Nil(t, w.secret(name))
		})
	}
}

func TestADatabaseNeedsNoToken(t *testing.T) {
	t.Parallel()
	w := newControllers(t)
	w.joining(k0s(`{"spec":{"storage":{"type":"kine","kine":{"dataSource":"postgres://u:p@h/db"}}}}`))
	require.NoError(t, env.Client.Delete(t.Context(), w.secret("tiger-etcd")))
	w.changeMachine("tiger-a", func(machine *clusterv1.Machine) {
		meta.RemoveStatusCondition(&machine.Status.Conditions, contract.EtcdMemberHealthyCondition)
	})
	w.clusters.connected = nil
	assert.Zero(t, w.settle())
	assert.True(t, w.isReady())
	assert.NotContains(t, w.files(), "/etc/k0s/join-token")
	assert.Contains(t, w.files(), "/var/lib/k0s/pki/ca.key")
	assert.Nil(t, w.secret(jointoken.RecordName(name)))
}

func TestTheDataSourceComesFromASecret(t *testing.T) {
	t.Parallel()
	w := newControllers(t)
	w.first(k0s(`{"spec":{"storage":{"type":"kine"}}}`), func(config *bootstrapv1.K0sControllerConfig) {
		config.Spec.KineDataSourceSecret = bootstrapv1.KeyReference{Name: "database", Key: "url"}
	})
	w.settle()
	assert.Equal(t, "False FileSourceMissing: spec.kineDataSourceSecret: Secret database does not exist; create it in "+
		"namespace "+w.namespace, w.condition(dataCondition))
	w.create(testenv.Secret(w.namespace, "database", map[string]string{"url": "postgres://u:hunter2@h/db\n"}))
	w.settle()
	assert.Contains(t, w.files()["/etc/k0s/k0s.yaml"], "dataSource: postgres://u:hunter2@h/db\n")
}

// With an external datastore, a controller can start after all others are deleted. While others exist, one must be healthy.
func TestADatabaseOutlivesItsControllers(t *testing.T) {
	t.Parallel()
	w := newControllers(t)
	w.joining(k0s(`{"spec":{"storage":{"type":"kine","kine":{"dataSource":"postgres://u:p@h/db"}}}}`))
	w.changeMachine("tiger-a", func(machine *clusterv1.Machine) {
		conditions.Set(machine, contract.APIServerHealthyCondition, conditions.False("Test", ""))
	})
	w.clusters.connected = nil
	w.settle()
	assert.Contains(t, w.condition(joinableCondition), "False WaitingForHealthyController")
	assert.Nil(t, w.secret(name))

	require.NoError(t, env.Client.Delete(t.Context(), w.machine("tiger-a")))
	cluster := testenv.Cluster(w.namespace)
	env.Get(t, cluster)
	cluster.Status.Initialization.ControlPlaneInitialized = nil // A restore from a backup drops the status.
	require.NoError(t, env.Client.Status().Update(t.Context(), cluster))
	assert.Zero(t, w.settle())
	assert.True(t, w.isReady())
	assert.NotContains(t, w.files(), "/etc/k0s/join-token")
}

func TestTheTokenIsExtendedUntilTheControllerHasJoined(t *testing.T) {
	t.Parallel()
	w := newControllers(t)
	w.joining()
	w.settle()
	secret := w.secret(name)
	for range 3 {
		w.clock.Step(8 * time.Minute)
		w.settle()
		tokens := w.tokens()
		require.Len(t, tokens, 1)
		expires, err := time.Parse(time.RFC3339, string(tokens[0].Data["expiration"]))
		require.NoError(t, err)
		assert.WithinDuration(t, w.clock.Now().Add(jointoken.DefaultTTL), expires, time.Second)
	}
	// An etcd learner is not yet a voting member and may need the token again.
	w.changeMachine(name, func(machine *clusterv1.Machine) {
		healthy(machine)
		conditions.Set(machine, contract.EtcdMemberHealthyCondition, conditions.False("Learner", ""))
	})
	w.settle()
	assert.Len(t, w.tokens(), 1)
	assert.Equal(t, secret.ResourceVersion, w.secret(name).ResourceVersion, "the bootstrap data must not change")
}

func TestTheTokenIsRevokedOnceTheControllerHasJoined(t *testing.T) {
	t.Parallel()
	for testName, joined := range map[string]func(*clusterv1.Machine){
		"Healthy": healthy,
		"Node":    func(machine *clusterv1.Machine) { machine.Status.NodeRef.Name = "n" },
	} {
		t.Run(testName, func(t *testing.T) {
			t.Parallel()
			w := newControllers(t)
			w.joining()
			w.settle()
			w.changeMachine(name, joined)
			assert.Zero(t, w.settle(), "no requeue is expected")
			assert.Empty(t, w.tokens())
			assert.Nil(t, w.secret(jointoken.RecordName(name)))
			assert.True(t, w.isReady())
		})
	}
}

func TestAnUnhealthyMemberHasJoinedAllTheSame(t *testing.T) {
	t.Parallel()
	w := newControllers(t)
	w.joining()
	w.settle()
	w.changeMachine(name, healthy)
	w.settle()
	machine := w.machine(name)
	machine.Annotations = map[string]string{contract.WasMemberAnnotation: contract.MemberJoined}
	require.NoError(t, env.Client.Update(t.Context(), machine))
	w.changeMachine(name, func(machine *clusterv1.Machine) {
		for _, condition := range []string{contract.EtcdMemberHealthyCondition, contract.K0sControllerHealthyCondition} {
			conditions.Set(machine, condition, conditions.Unknown("Test", ""))
		}
	})
	before := w.versions()
	w.settle()
	assert.Equal(t, before, w.versions())
	assert.True(t, w.isReady())
}

func TestTheTokenIsRevokedWhenTheMachineIsDeletedBeforeItJoinsOfControllers(t *testing.T) {
	t.Parallel()
	w := newControllers(t)
	w.joining()
	w.settle()
	machine := w.machine(name)
	machine.Finalizers = []string{"test.example.com/hold"}
	require.NoError(t, env.Client.Update(t.Context(), machine))
	require.NoError(t, env.Client.Delete(t.Context(), machine))
	w.settle()
	assert.Empty(t, w.tokens())
	assert.Nil(t, w.secret(jointoken.RecordName(name)), "no new token may be created")
}

// The stale cache does not yet show the deletion of the Machine.
func TestARevokedTokenStaysRevoked(t *testing.T) {
	t.Parallel()
	for testName, end := range map[string]func(w *world, machine *clusterv1.Machine){
		"BeingDeleted": func(w *world, machine *clusterv1.Machine) {
			machine.Finalizers = []string{"test.example.com/hold"}
			require.NoError(w.t, env.Client.Update(w.t.Context(), machine))
			require.NoError(w.t, env.Client.Delete(w.t.Context(), machine))
		},
		"Gone": func(w *world, machine *clusterv1.Machine) {
			require.NoError(w.t, env.Client.Delete(w.t.Context(), machine))
		},
	} {
		t.Run(testName, func(t *testing.T) {
			t.Parallel()
			w := newControllers(t)
			w.joining()
			w.settle()
			known := w.machine(name)
			end(w, w.machine(name))
			token := w.tokens()[0]
			require.NoError(t, w.clusters.connected.Delete(t.Context(), &token))
			behind := interceptor.NewClient(env.Client, interceptor.Funcs{
				Get: func(
					ctx context.Context, c client.WithWatch, key client.ObjectKey, object client.Object, o ...client.GetOption,
				) error {
					if machine, is := object.(*clusterv1.Machine); is && key.Name == name {
						known.DeepCopyInto(machine)
						return nil
					}
					return c.Get(ctx, key, object, o...)
				},
			})
			w.reads(behind, env.Client)
			w.settle()
			assert.Empty(t, w.tokens())
			if testName == "Gone" {
				assert.NotNil(t, w.secret(jointoken.RecordName(name)), "the record must be retained for revocation")
			}
		})
	}
}

func TestDataOnceMadeNeedsNoMember(t *testing.T) {
	t.Parallel()
	w := newControllers(t)
	w.joining()
	w.settle()
	secret := w.secret(name)
	w.changeMachine("tiger-a", func(machine *clusterv1.Machine) {
		conditions.Set(machine, contract.APIServerHealthyCondition, conditions.Unknown("Test", ""))
	})
	config := w.controllerConfig(name)
	config.Spec.PreK0sCommands = []string{"echo new"}
	require.NoError(t, env.Client.Update(t.Context(), config))
	w.settle()
	assert.True(t, w.isReady())
	assert.Equal(t, secret.ResourceVersion, w.secret(name).ResourceVersion)
}

// clusterctl move does not copy the status.
func TestALostStatusIsFoundAgainOfControllers(t *testing.T) {
	t.Parallel()
	w := newControllers(t)
	w.joining()
	w.settle()
	before := w.controllerConfig(name).Status
	config := w.controllerConfig(name)
	config.Status = bootstrapv1.ConfigStatus{}
	require.NoError(t, env.Client.Status().Update(t.Context(), config))
	w.settle()
	assert.Equal(t, before.DataSecretName, w.controllerConfig(name).Status.DataSecretName)
	assert.Len(t, w.tokens(), 1)
}
