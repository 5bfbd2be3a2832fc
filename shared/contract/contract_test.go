// SPDX-License-Identifier: Apache-2.0

package contract_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

const ns = "default"

func reader(objects ...client.Object) client.Client {
	builder := fake.NewClientBuilder().WithScheme(testenv.MustScheme()).WithObjects(objects...)
	return builder.Build()
}

// requireWait asserts that err is a *conditions.WaitError with the given reason and a message that contains text.
func requireWait(t *testing.T, err error, reason, text string) {
	t.Helper()
	var wait *conditions.WaitError
	require.ErrorAs(t, err, &wait)
	assert.Equal(t, reason, wait.Reason)
	assert.Contains(t, wait.Message, text)
	assert.Zero(t, wait.After, "no requeue is needed because a watch triggers the reconcile")
}

func TestOwnerMachine(t *testing.T) {
	t.Parallel()
	machine := testenv.Machine(ns, "worker-1")
	gvk := clusterv1.GroupVersion.WithKind("Machine")
	older := clusterv1.GroupVersion.WithKind("Machine")
	older.Version = "v1beta1"

	_, err := contract.OwnerMachine(t.Context(), reader(), testenv.Secret(ns, "config", nil))
	requireWait(t, err, contract.WaitingForMachine, "configRef")

	owned := testenv.OwnedBy(testenv.Secret(ns, "config", nil), machine, gvk)
	_, err = contract.OwnerMachine(t.Context(), reader(), owned)
	requireWait(t, err, contract.WaitingForMachine, "Machine worker-1")

	got, err := contract.OwnerMachine(t.Context(), reader(machine), owned)
	require.NoError(t, err)
	assert.Equal(t, "worker-1", got.Name)

	got, err = contract.OwnerMachine(t.Context(), reader(machine),
		testenv.OwnedBy(testenv.Secret(ns, "config", nil), machine, older))
	require.NoError(t, err, "an owner reference may have any API version")
	assert.Equal(t, "worker-1", got.Name)

	foreign := gvk
	foreign.Group = "example.com"
	_, err = contract.OwnerMachine(t.Context(), reader(machine),
		testenv.OwnedBy(testenv.Secret(ns, "config", nil), machine, foreign))
	requireWait(t, err, contract.WaitingForMachine, "configRef")
}

func TestGetCluster_ReturnsUnexpectedErrors(t *testing.T) {
	t.Parallel()
	broken := fake.NewClientBuilder().Build() // The default scheme does not contain Cluster.
	_, err := contract.GetCluster(t.Context(), broken, client.ObjectKey{Namespace: ns, Name: "x"})
	require.Error(t, err)
	var wait *conditions.WaitError
	assert.NotErrorAs(t, err, &wait)
}

func TestPauseCauses(t *testing.T) {
	t.Parallel()
	const byCluster, byAnnotation = "Cluster spec.paused is set to true",
		"this object has the annotation cluster.x-k8s.io/paused"
	cases := map[string]struct {
		cluster     *clusterv1.Cluster
		annotations map[string]string
		causes      []string
	}{
		"NotPaused":      {cluster: testenv.Cluster(ns)},
		"ClusterUnknown": {},
		"Cluster":        {cluster: testenv.Cluster(ns, testenv.Paused), causes: []string{byCluster}},
		"Annotation": {
			cluster: testenv.Cluster(ns), annotations: map[string]string{clusterv1.PausedAnnotation: ""},
			causes: []string{byAnnotation},
		},
		"Both": {
			cluster:     testenv.Cluster(ns, testenv.Paused),
			annotations: map[string]string{clusterv1.PausedAnnotation: "false"}, causes: []string{byCluster, byAnnotation},
		},
		"Moved": {
			cluster: testenv.Cluster(ns), annotations: map[string]string{contract.DeleteForMoveAnnotation: ""},
			causes: []string{"clusterctl has moved this object and is deleting this copy"},
		},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			target := &clusterv1.Machine{}
			target.Annotations = tc.annotations
			assert.Equal(t, tc.causes, contract.PauseCauses(tc.cluster, target))
		})
	}
}

func TestIsWatched(t *testing.T) {
	t.Parallel()
	plain, mine := testenv.Machine("ns", "m"), testenv.Machine("ns", "m")
	mine.Labels[clusterv1.WatchLabel] = "mine"
	assert.True(t, contract.IsWatched(plain, ""))
	assert.True(t, contract.IsWatched(mine, ""))
	assert.True(t, contract.IsWatched(mine, "mine"))
	assert.False(t, contract.IsWatched(mine, "another"))
	assert.False(t, contract.IsWatched(plain, "mine"))
}

func TestClusterInitialization(t *testing.T) {
	t.Parallel()
	fresh, ready := testenv.Cluster(ns), testenv.Cluster(ns, testenv.Initialized("10.0.0.1", 6443))
	assert.False(t, contract.ControlPlaneInitialized(fresh))
	assert.True(t, contract.ControlPlaneInitialized(ready))
	assert.False(t, contract.InfrastructureProvisioned(fresh))
	assert.True(t, contract.InfrastructureProvisioned(ready))
}

func TestProviderID(t *testing.T) {
	t.Parallel()
	id, err := contract.ProviderID(testenv.InfraMachine(ns, "worker-1", "test:///1"))
	require.NoError(t, err)
	assert.Equal(t, "test:///1", id)
}

func TestContractFields_Unset(t *testing.T) {
	t.Parallel()
	infra := testenv.InfraMachine(ns, "worker-1", "")
	id, err := contract.ProviderID(infra)
	require.NoError(t, err)
	assert.Empty(t, id)
	addresses, err := contract.Addresses(infra)
	require.NoError(t, err)
	assert.Empty(t, addresses)
}

func TestContractFields_WrongType(t *testing.T) {
	t.Parallel()
	infra := testenv.InfraMachine(ns, "worker-1", "")
	infra.Object["spec"] = map[string]any{"providerID": int64(1)}
	infra.Object["status"] = map[string]any{
		"initialization": map[string]any{"provisioned": "yes"}, "addresses": "here",
	}
	_, err := contract.ProviderID(infra)
	require.ErrorContains(t, err, "spec.providerID of TestMachine worker-1")
	_, err = contract.Addresses(infra)
	require.ErrorContains(t, err, "status.addresses of TestMachine worker-1")
	infra.Object["status"] = map[string]any{"addresses": []any{"10.0.0.1"}}
	_, err = contract.Addresses(infra)
	require.ErrorContains(t, err, "not an object")
}

func TestAddresses_KeepsOrder(t *testing.T) {
	t.Parallel()
	infra := &unstructured.Unstructured{Object: map[string]any{"status": map[string]any{"addresses": []any{
		map[string]any{"type": "InternalIP", "address": "10.0.0.1"},
		map[string]any{"type": "Hostname", "address": "worker-1"},
	}}}}
	addresses, err := contract.Addresses(infra)
	require.NoError(t, err)
	assert.Equal(t, []clusterv1.MachineAddress{
		{Type: clusterv1.MachineInternalIP, Address: "10.0.0.1"}, {Type: clusterv1.MachineHostName, Address: "worker-1"},
	}, addresses)
}

func TestChildName(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("a", 63)
	cases := map[string]struct {
		cluster, role string
		limit         int
		want          string
	}{
		"Short":           {"tiger", "etcd", contract.NameLimit, "tiger-etcd"},
		"ExactlyTheLimit": {strings.Repeat("a", 58), "etcd", contract.NameLimit, strings.Repeat("a", 58) + "-etcd"},
		"Truncated":       {long, "etcd", contract.NameLimit, strings.Repeat("a", 47) + "-b90d98286b-etcd"},
		"StatefulSet":     {long, "etcd", contract.StatefulSetNameLimit, strings.Repeat("a", 36) + "-b90d98286b-etcd"},
		"NoDashesInARow":  {strings.Repeat("a", 46) + "-----" + strings.Repeat("b", 12), "etcd", 63, ""},
		"LongRole":        {"tiger", strings.Repeat("r", 60), 20, ""},
	}
	for name, tc := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := contract.ChildName(tc.cluster, tc.role, tc.limit)
			assert.LessOrEqual(t, len(got), tc.limit)
			assert.Empty(t, validation.IsDNS1123Label(got))
			assert.NotContains(t, got, "--")
			if tc.want != "" {
				assert.Equal(t, tc.want, got)
			}
		})
	}
	assert.NotEqual(t, contract.ChildName(long+"x", "etcd", 63), contract.ChildName(long+"y", "etcd", 63),
		"names that differ only in the truncated part must not collide")
	assert.NotEqual(t, contract.ChildName(long, "etcd", 63), contract.ChildName(long, "controller", 63))
}

func TestSecretNames_AreNotTruncated(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("a", 63)
	assert.Equal(t, long+"-kubeconfig", contract.KubeconfigName(long))
	assert.Equal(t, long+"-k0s-join", contract.JoinInfoName(long))
	assert.Equal(t, long+"-ca", contract.CAName(long))
}
