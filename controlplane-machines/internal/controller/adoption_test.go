// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/testenv/double"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/identity"
)

// createdByAnotherTool removes all records of a running cluster, and makes its configs differ from the generated ones.
func (f *fixture) createdByAnotherTool() *fixture {
	f.t.Helper()
	for _, machine := range f.machines() {
		env.Change(f.t, &machine, func() { machine.Annotations = map[string]string{controlplanev1.AdoptedAnnotation: ""} })
		config := get(f, machine.Name, &bootstrapv1.K0sControllerConfig{})
		env.Change(f.t, config, func() { config.Spec.Version, config.Spec.Files, config.Spec.PostK0sCommands = "", nil, nil })
	}
	recovery := get(f, contract.RecoverySecretName(f.cluster.Name), &corev1.Secret{})
	env.Change(f.t, recovery, func() { recovery.Finalizers = nil })
	require.NoError(f.t, env.Client.Delete(f.t.Context(), recovery))
	f.change(func(c *controlplanev1.K0sControlPlane) { delete(c.Annotations, identity.Annotation) })
	f.reconciler = f.newReconciler(env.Client)
	return f
}

func TestAdoption_KeepsMachinesUntilTheSpecChanges(t *testing.T) {
	t.Parallel()
	f := newFixture(t, inPlace).settled()
	names, keys, recorded := f.names(), f.keys(), identity.Annotated(f.controlPlane)
	f.createdByAnotherTool()
	for range 8 {
		f.step()
		f.requireCondition(controlplanev1.RollingOutCondition, metav1.ConditionFalse)
	}
	require.Equal(t, names, f.settled().names())
	assert.Equal(t, keys, f.keys())
	assert.Equal(t, recorded, identity.Annotated(f.controlPlane))
	assert.Contains(t, f.eventReasons(""), "MachineAdopted")
	assert.Contains(t, f.machines()[0].Annotations, contract.LeaveHookAnnotation)

	f.change(upgradeFromMirror(double.Checksum))
	f.finishInPlace()

	f.change(func(c *controlplanev1.K0sControlPlane) { c.Spec.K0sConfigSpec.PreK0sCommands = []string{"true"} })
	f.until("the adopted Machine is replaced", func() bool { return !slices.Contains(f.names(), names[0]) })
	assert.NotContains(t, f.settled().machines()[0].Annotations, controlplanev1.AdoptedAnnotation)
}

func TestAdoption_ScalesAndRemediates(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled().createdByAnotherTool().settled()
	adopted := f.names()[0]
	f.change(replicas(3))
	f.until("three voters", func() bool { return len(f.double.Voters()) == 3 })

	machine := get(f.settled(), adopted, &clusterv1.Machine{})
	for _, kind := range []string{clusterv1.MachineHealthCheckSucceededCondition, clusterv1.MachineOwnerRemediatedCondition} {
		conditions.Set(machine, kind, conditions.False(clusterv1.MachineHealthCheckUnhealthyNodeReason, ""))
	}
	f.updateStatus(machine)
	f.until("the adopted Machine is deleted", func() bool { return !slices.Contains(f.names(), adopted) })
	assert.Subset(t, f.eventReasons(adopted), []string{"MachineAdopted", "MachineRemediated"})
	assert.NotContains(t, f.double.Voters(), adopted)
}
