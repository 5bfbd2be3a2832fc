// SPDX-License-Identifier: Apache-2.0

package desired_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/desired"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

func TestMachineInPlace_UpdatesOnlyInPlaceFields(t *testing.T) {
	t.Parallel()
	p := params(version, "")
	created := desired.Machine(p, desired.MachineOptions{Name: "m1", FailureDomain: "a"}, "1-hash")
	live := created.DeepCopy()
	live.Spec.ProviderID = "test:///1"
	live.Spec.Bootstrap.DataSecretName = new("m1")
	live.Annotations["core.example.org/a"] = "b"
	assert.Empty(t, cmp.Diff(created, desired.MachineInPlace(p, live)), "fields of other owners are not claimed")

	p.ControlPlane.Spec.Version = "v1.37.0"
	p.ControlPlane.Spec.MachineTemplate.Spec.InfrastructureRef.Name = "other"
	p.ControlPlane.Spec.K0sConfigSpec.Args = []bootstrapv1.ControllerArg{"--debug"}
	assert.Empty(t, cmp.Diff(created, desired.MachineInPlace(p, live)), "these changes require a new Machine")

	template := &p.ControlPlane.Spec.MachineTemplate
	template.ObjectMeta.Labels = map[string]string{"team": "cats", clusterv1.ClusterNameLabel: "other"}
	template.ObjectMeta.Annotations = map[string]string{"note": "hello", records.Machine.Key: "other"}
	template.Spec.Deletion.NodeDrainTimeoutSeconds = new(int32(5))
	template.Spec.ReadinessGates = []clusterv1.MachineReadinessGate{{ConditionType: "A"}}
	template.Spec.Taints = []clusterv1.MachineTaint{{Key: "a", Effect: "NoSchedule", Propagation: "Always"}}
	changed := desired.MachineInPlace(p, live)
	assert.Equal(t, "cats", changed.Labels["team"])
	assert.Equal(
		t,
		testenv.ClusterName,
		changed.Labels[clusterv1.ClusterNameLabel],
		"identifying labels cannot be overridden",
	)
	assert.Equal(t, "hello", changed.Annotations["note"])
	assert.Equal(t, "1-hash", records.Machine.Get(changed).InputsHash)
	assert.Equal(t, int32(5), *changed.Spec.Deletion.NodeDrainTimeoutSeconds)
	assert.Equal(t, template.Spec.ReadinessGates, changed.Spec.ReadinessGates)
	assert.Equal(t, template.Spec.Taints, changed.Spec.Taints)
	assert.Empty(t, cmp.Diff(changed, desired.MachineInPlace(p, changed)))
}

func TestMachineInPlace_KeepsHookUntilReleased(t *testing.T) {
	t.Parallel()
	p := params(version, "")
	hooked := func(change func(*clusterv1.Machine)) bool {
		live := desired.Machine(p, desired.MachineOptions{Name: "m1"}, "1-hash")
		change(live)
		_, found := desired.MachineInPlace(p, live).Annotations[contract.LeaveHookAnnotation]
		return found
	}
	deleted := func(m *clusterv1.Machine) { m.DeletionTimestamp = &metav1.Time{Time: time.Unix(1, 0)} }
	unhook := func(m *clusterv1.Machine) { delete(m.Annotations, contract.LeaveHookAnnotation) }
	assert.True(t, hooked(func(*clusterv1.Machine) {}))
	assert.True(t, hooked(unhook), "a hook removed before deletion is restored")
	assert.True(t, hooked(deleted))
	assert.False(t, hooked(func(m *clusterv1.Machine) { deleted(m); unhook(m) }))
}

func TestOutdatedReasons_IgnoresMissingHash(t *testing.T) {
	t.Parallel()
	p := params(version, "")
	live := testenv.Machine(namespace, "m1")
	live.Spec.Version = version
	assert.NotContains(t, desired.MachineInPlace(p, live).Annotations, records.Machine.Key)
	reasons, err := desired.Compare(p, now, desired.SpecDigest{}).OutdatedReasons(live, nil)
	require.NoError(t, err)
	assert.Empty(t, reasons)
}

func TestInfraMachine_DoesNotModifyTemplate(t *testing.T) {
	t.Parallel()
	source := template()
	before := source.DeepCopy()
	_, err := desired.InfraMachine(params(version, ""), "m1", source)
	require.NoError(t, err)
	assert.Equal(t, before, source)
	source.Object["spec"] = "none"
	_, err = desired.InfraMachine(params(version, ""), "m1", source)
	require.NoError(t, err, "an empty template yields an empty object, as in Cluster API")
}

func TestOwnerReferences(t *testing.T) {
	t.Parallel()
	p := params(version, "")
	configuration, err := desired.NewConfiguration(p)
	require.NoError(t, err)
	config, err := desired.ControllerConfig(p, "m1", bootstrapv1.ControllerRoleFirst, configuration)
	require.NoError(t, err)
	infrastructure, err := desired.InfraMachine(p, "m1", template())
	require.NoError(t, err)
	machine := desired.Machine(p, desired.MachineOptions{Name: "m1"}, "1-hash")
	for _, owned := range []metav1.Object{config, infrastructure} {
		require.Len(t, owned.GetOwnerReferences(), 2)
		assert.Equal(t, p.Cluster.Name, owned.GetOwnerReferences()[1].Name)
		assert.Equal(t, "uid", string(owned.GetOwnerReferences()[0].UID))
		assert.Nil(t, metav1.GetControllerOf(owned))
	}
	assert.Equal(t, "K0sControlPlane", metav1.GetControllerOf(machine).Kind)
	assert.Equal(t, machine.Name, config.Name)
	assert.Equal(t, machine.Name, infrastructure.GetName())
	assert.True(t, contract.IsControlPlaneMachine(machine))
}

func TestJoinSecret(t *testing.T) {
	t.Parallel()
	for document, want := range map[string]string{
		"": "https://192.0.2.10:9443", `{"spec":{"api":{"k0sApiPort":9444}}}`: "https://192.0.2.10:9444",
	} {
		p := params(version, document)
		configuration, err := desired.NewConfiguration(p)
		require.NoError(t, err)
		secret, err := desired.JoinSecret(p, configuration, []byte("certificate"))
		require.NoError(t, err)
		info, err := contract.ParseJoinInfo(secret)
		require.NoError(t, err)
		assert.Equal(t, contract.JoinInfo{
			WorkerURL: "https://192.0.2.10:6443", ControllerURL: want, CA: []byte("certificate"),
		}, info)
	}
}
