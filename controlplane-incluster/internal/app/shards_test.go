// SPDX-License-Identifier: Apache-2.0

package app_test

import (
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/app"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/program"
)

// sharded is an installation with two manager processes: the default manager, which serves the webhooks, and shard b.
type sharded struct {
	fleet

	namespace string
	base, b   *program.Program
	// inBase and inB are the control planes that each manager initially reconciles.
	inBase, inB client.ObjectKey
}

func TestShards_DivideControlPlanes(t *testing.T) { // Not parallel: it sets an environment variable.
	provider, err := app.Provider()
	require.NoError(t, err)
	s := &sharded{namespace: env.Namespace(t)}
	t.Setenv("POD_NAMESPACE", s.namespace)
	s.base = program.New(t, env, provider, "--pod-image=example.org/manager:v1", "--shards=b", "--leader-elect",
		"--leader-election-namespace="+s.namespace, "--leader-elect-lease-duration=90s", "--leader-elect-renew-deadline=60s")
	s.base.Start(t, "../..")
	s.b, s.client = s.base.StartPeer(t, "--watch-filter=b"), env.CachedClient(t)
	s.inBase = s.add(t, s.serveAPI)
	s.labels = map[string]string{clusterv1.WatchLabel: "b"}
	s.inB = s.add(t, s.serveAPI)
	for _, key := range []client.ObjectKey{s.inBase, s.inB} {
		s.waitFor(t, key, controlplanev1.AvailableCondition, metav1.ConditionTrue)
		s.waitFor(t, key, controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue)
	}
	s.requireShard(t, s.inBase, "")
	s.requireShard(t, s.inB, "b")

	t.Run("BackupsAndRestores", s.testBackupsAndRestores)
	t.Run("HandOver", s.testHandOver)
	t.Run("Finalizers", s.testFinalizers)
	t.Run("HostNames", s.testHostNames)
	t.Run("StoppedShard", s.testStoppedShard)
}

func (s *sharded) testBackupsAndRestores(t *testing.T) {
	before := patches(t, s.base)
	meta := metav1.ObjectMeta{Namespace: s.inB.Namespace, Name: "manual"}
	backup := &controlplanev1.K0smotronBackup{ObjectMeta: meta}
	restore := &controlplanev1.K0smotronRestore{ObjectMeta: meta}
	backup.Spec.ClusterName = s.inB.Name
	require.NoError(t, yaml.UnmarshalStrict([]byte(`{clusterName: tiger, snapshot: a.db}`), &restore.Spec))
	env.Create(t, backup)
	env.Create(t, restore)
	eventually(t, "both have a status", func() bool {
		env.Get(t, backup)
		env.Get(t, restore)
		return len(backup.Status.Conditions) > 0 && len(restore.Status.Conditions) > 0
	})
	require.NoError(t, env.Client.Delete(t.Context(), restore))
	assert.Equal(t, before, patches(t, s.base), "writes of the other manager")
}

func (s *sharded) testHandOver(t *testing.T) {
	deployment := &appsv1.Deployment{}
	deployment.Namespace, deployment.Name = s.inBase.Namespace, desired.Names{Cluster: s.inBase.Name}.Deployment()
	env.Get(t, deployment)
	before, generation := patches(t, s.base), deployment.Generation
	relabel(t, s.inBase, "b")
	s.requireShard(t, s.inBase, "b")
	assert.Greater(t, patches(t, s.base), before, "a running manager performs the handover itself")

	before = patches(t, s.base)
	s.outage(t, s.inBase)(func() {})
	assert.Equal(t, before, patches(t, s.base), "writes of the previous manager")
	env.Get(t, deployment)
	assert.Equal(t, generation, deployment.Generation, "the pods must not restart")

	relabel(t, s.inBase, "typo")
	s.requireShard(t, s.inBase, "")
}

func (s *sharded) testFinalizers(t *testing.T) {
	ca := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: s.inB.Namespace, Name: contract.CAName(s.inB.Name)}}
	env.Get(t, ca)
	require.NotEmpty(t, ca.Finalizers)
	orphan := testenv.Secret(env.Namespace(t), ca.Name, nil)
	orphan.Finalizers, orphan.Labels = ca.Finalizers, ca.Labels
	env.Create(t, orphan)
	require.NoError(t, env.Client.Delete(t.Context(), orphan))
	eventually(t, "the Secret of a deleted Cluster is released", func() bool {
		return apierrors.IsNotFound(env.Client.Get(t.Context(), client.ObjectKeyFromObject(orphan), orphan))
	})
}

func (s *sharded) testHostNames(t *testing.T) {
	first := createCluster(t, env.Namespace(t), func(c *controlplanev1.K0smotronControlPlane) {
		c.Labels[clusterv1.WatchLabel] = "b"
		require.NoError(t, yaml.Unmarshal([]byte(`{apiHost: a.example, konnectivityHost: k.example}`), &c.Spec.Ingress))
	})
	eventually(t, "the namespace has the Leases of two leaders and two host names", func() bool {
		leases := &coordinationv1.LeaseList{}
		return env.Client.List(t.Context(), leases, client.InNamespace(s.namespace)) == nil && len(leases.Items) == 4
	})
	second := &controlplanev1.K0smotronControlPlane{Spec: first.Spec}
	second.Namespace, second.Name = env.Namespace(t), first.Name
	require.ErrorContains(t, env.Client.Create(t.Context(), second), "spec.ingress.apiHost: Forbidden")
}

func (s *sharded) testStoppedShard(t *testing.T) {
	s.b.Stop()
	// A leader that does not respond, for example during a long reconcile, keeps its control planes.
	lease := &coordinationv1.Lease{}
	lease.Namespace, lease.Name = s.namespace, "k0smotron-controlplane-incluster-shard-b"
	env.Change(t, lease, func() { lease.Spec.HolderIdentity = new("busy") })
	controlPlane := relabel(t, s.inB, "")
	time.Sleep(3 * time.Second)
	env.Get(t, controlPlane)
	require.Equal(t, "b", controlPlane.Status.Shard)

	env.Change(t, lease, func() { lease.Spec.HolderIdentity = nil })
	eventually(t, "the default manager takes over", func() bool {
		env.Get(t, controlPlane)
		return controlPlane.Status.Shard == ""
	})
}

func relabel(t *testing.T, key client.ObjectKey, name string) *controlplanev1.K0smotronControlPlane {
	t.Helper()
	controlPlane := &controlplanev1.K0smotronControlPlane{}
	require.NoError(t, env.Client.Get(t.Context(), key, controlPlane))
	patch := client.MergeFrom(controlPlane.DeepCopy())
	controlPlane.Labels[clusterv1.WatchLabel] = name
	require.NoError(t, env.Client.Patch(t.Context(), controlPlane, patch))
	return controlPlane
}

// requireShard waits until the shard holds the control plane, and only its manager exports the metrics.
func (s *sharded) requireShard(t *testing.T, key client.ObjectKey, name string) {
	t.Helper()
	exports := func(manager *program.Program) bool {
		return strings.Contains(manager.Metrics(t)["k0smotron_controlplane_info"].String(), strconv.Quote(key.Namespace))
	}
	eventually(t, "the shard is "+name, func() bool {
		controlPlane := &controlplanev1.K0smotronControlPlane{}
		return env.Client.Get(t.Context(), key, controlPlane) == nil && controlPlane.Status.Shard == name &&
			exports(s.base) == (name == "") && exports(s.b) == (name == "b")
	})
}

// patches counts a manager's patch and apply requests. Leader election uses neither.
func patches(t *testing.T, manager *program.Program) int {
	t.Helper()
	count := 0
	for _, metric := range manager.Metrics(t)["rest_client_requests_total"].GetMetric() {
		if strings.Contains(metric.String(), http.MethodPatch) {
			count += int(metric.GetCounter().GetValue())
		}
	}
	return count
}

func eventually(t *testing.T, description string, done func() bool) {
	t.Helper()
	require.Eventually(t, done, time.Minute, 200*time.Millisecond, description)
}
