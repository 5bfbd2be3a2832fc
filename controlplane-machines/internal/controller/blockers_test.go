// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/records"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/jointoken"
	"github.com/k0smotron/k0smotron/shared/testenv"
)

// blockerCase is a problem that blocks the creation of Machines.
type blockerCase struct {
	inject, fix func(*fixture)
	// message is a substring of the expected message.
	message string
	// condition is the type of the condition that becomes False, if any.
	condition string
}

func blockerCases() map[string]blockerCase {
	return map[string]blockerCase{
		"TemplateMissing": {
			inject: func(f *fixture) {
				require.NoError(f.t, env.Client.Delete(f.t.Context(), testenv.InfraMachineTemplate(f.namespace, template, nil)))
			},
			fix: func(f *fixture) {
				env.Create(f.t, testenv.InfraMachineTemplate(f.namespace, template, map[string]any{"size": "m"}))
			},
			message: testenv.InfraMachineTemplateKind + " " + template,
		},
		"ConfigurationRejected": {
			inject:    func(f *fixture) { f.change(k0s(`{"spec":{"api":{"port":"x"}}}`)) },
			fix:       func(f *fixture) { f.change(k0s(`{}`)) },
			condition: controlplanev1.ConfigurationAppliedCondition, message: "spec.api.port",
		},
		"RangesChanged": {
			inject:    func(f *fixture) { f.setPodCIDRs("10.9.0.0/16") },
			fix:       func(f *fixture) { f.setPodCIDRs() },
			condition: controlplanev1.ConfigurationAppliedCondition, message: "cannot change from 10.244.0.0/16 to 10.9.0.0/16",
		},
		"BootstrapProviderMissing": {
			inject: func(f *fixture) {
				f.reconciler = f.newReconciler(withConfigCRD(func(*metav1.PartialObjectMetadata) bool { return false }))
			},
			fix:       func(f *fixture) { f.reconciler = f.newReconciler(env.Client) },
			condition: controlplanev1.BootstrapProviderReadyCondition, message: "clusterctl init --bootstrap k0smotron",
		},
		"LabelRejected": {
			inject:  func(f *fixture) { f.change(withTeamLabel("invalid label value")) },
			fix:     func(f *fixture) { f.change(withTeamLabel("fine")) },
			message: "spec.machineTemplate",
		},
	}
}

func k0s(config string) func(*controlplanev1.K0sControlPlane) {
	return func(c *controlplanev1.K0sControlPlane) { c.Spec.K0sConfigSpec.K0s.Raw = []byte(config) }
}

// setPodCIDRs changes the pod CIDRs of the Cluster, which Cluster API allows.
func (f *fixture) setPodCIDRs(blocks ...string) {
	f.t.Helper()
	env.Change(f.t, f.cluster, func() { f.cluster.Spec.ClusterNetwork.Pods.CIDRBlocks = blocks })
}

func withTeamLabel(value string) func(*controlplanev1.K0sControlPlane) {
	return func(c *controlplanev1.K0sControlPlane) {
		c.Spec.MachineTemplate.ObjectMeta.Labels = map[string]string{"team": value}
	}
}

// TestReconcile_BlockersOnlyPreventCreation verifies that health reporting and Machine deletion continue while an
// input is missing or invalid.
func TestReconcile_BlockersOnlyPreventCreation(t *testing.T) {
	t.Parallel()
	for name, h := range blockerCases() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, replicas(3)).settled()
			before := f.names()
			join := get(f, contract.JoinInfoName(f.cluster.Name), &corev1.Secret{}).Data
			shared := f.clusterConfig().Object["spec"]
			h.inject(f)
			f.change(replicas(5))
			for range 8 {
				f.step() // Konnectivity is checked once a minute.
			}
			f.assertBlocked(h)
			assert.Equal(t, before, f.names())
			assert.Equal(t, join, get(f, contract.JoinInfoName(f.cluster.Name), &corev1.Secret{}).Data)
			assert.Equal(t, shared, f.clusterConfig().Object["spec"])
			f.assertIdle()

			f.double.Kill(before[2])
			f.until("the failed controller is detected", func() bool {
				return f.controlPlane.Status.ReadyReplicas != nil && *f.controlPlane.Status.ReadyReplicas == 2
			})
			f.remove(before[2])
			f.until("the Machine is deleted", func() bool { return len(f.names()) == 2 })
			assert.Equal(t, before[:2], f.names(), "no replacement is created")
			f.assertBlocked(h)

			h.fix(f)
			f.change(replicas(3))
			f.settled()
			f.requireCondition(controlplanev1.MachinesUpToDateCondition, metav1.ConditionTrue)
			f.requireCondition(controlplanev1.BootstrapProviderReadyCondition, metav1.ConditionTrue)
		})
	}
}

func (f *fixture) assertBlocked(h blockerCase) {
	f.t.Helper()
	f.requireCondition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	assert.Contains(f.t, f.condition(controlplanev1.MachinesUpToDateCondition).Message, h.message)
	assert.Contains(f.t, f.requireCondition(controlplanev1.ScalingUpCondition, metav1.ConditionTrue).Message,
		"Cannot create or replace Machines: ")
	if h.condition != "" {
		assert.Contains(f.t, f.requireCondition(h.condition, metav1.ConditionFalse).Message, h.message)
	}
}

func TestReconcile_BlockerStopsRolloutButNotScaleDown(t *testing.T) {
	t.Parallel()
	f := newFixture(t, replicas(3), deleteFirst).settled()
	before := f.names()
	f.change(otherTemplate)
	for range 8 {
		f.step()
	}
	assert.Equal(t, before, f.names())
	assert.Contains(t, f.requireCondition(controlplanev1.RollingOutCondition, metav1.ConditionTrue).Message, "large")

	f.change(func(c *controlplanev1.K0sControlPlane) {
		replicas(1)(c)
		c.Spec.UpdateStrategy = controlplanev1.UpdateStrategyRecreate
	})
	f.until("one voter", func() bool { return len(f.double.Voters()) == 1 })
	for range 8 {
		f.step()
	}
	assert.Len(t, f.names(), 1)
	f.requireCondition(controlplanev1.MachinesUpToDateCondition, metav1.ConditionFalse)
}

func TestReconcile_ReportsPersistentErrors(t *testing.T) {
	t.Parallel()
	f := newFixture(t, replicas(3)).settled()
	var fails atomic.Bool
	fails.Store(true)
	f.reconciler = f.newReconciler(interceptor.NewClient(env.Client, interceptor.Funcs{Delete: func(
		ctx context.Context, c client.WithWatch, object client.Object, options ...client.DeleteOption,
	) error {
		if _, isMachine := object.(*clusterv1.Machine); isMachine && fails.Load() {
			return errors.New("injected delete failure")
		}
		return c.Delete(ctx, object, options...)
	}}))
	f.change(replicas(1))
	for range 6 {
		if _, err := f.tryReconcile(); err != nil {
			require.ErrorContains(t, err, "injected delete failure")
		}
		require.NoError(t, f.double.Step(t.Context()))
		f.clock.Step(stepInterval)
	}
	for _, reported := range []string{controlplanev1.MachinesReadyCondition, controlplanev1.ScalingDownCondition} {
		assert.Contains(t, f.requireCondition(reported, metav1.ConditionTrue).Message, "injected delete failure")
	}
	assert.NotContains(t, f.eventReasons(""), "MachineDeleted", "a failed write emits no Event")
	fails.Store(false)
	f.settled()
	assert.NotContains(t, f.conditions(), "injected delete failure")
}

func TestReconcile_ContinuesWhenSecretWritesFail(t *testing.T) {
	t.Parallel()
	f := newFixture(t, replicas(3)).settled()
	var fails atomic.Bool
	fails.Store(true)
	f.reconciler = f.newReconciler(interceptor.NewClient(env.Client, interceptor.Funcs{Apply: func(
		ctx context.Context, c client.WithWatch, object runtime.ApplyConfiguration, options ...client.ApplyOption,
	) error {
		named, ok := object.(interface{ GetKind() string })
		if ok && named.GetKind() == "Secret" && fails.Load() {
			return errors.New("injected Secret failure")
		}
		return c.Apply(ctx, object, options...)
	}}))
	f.change(func(c *controlplanev1.K0sControlPlane) {
		c.Spec.KubeconfigSecretMetadata.Labels = map[string]bootstrapv1.LabelValue{"team": "zoo"}
	})
	for range 8 {
		f.step()
	}
	assert.Equal(t, int32(3), *f.controlPlane.Status.ReadyReplicas)
	f.requireCondition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
	f.requireCondition(controlplanev1.CertificatesAvailableCondition, metav1.ConditionTrue)
	assert.Contains(
		t,
		f.requireCondition(controlplanev1.MachinesReadyCondition, metav1.ConditionTrue).Message,
		"injected Secret failure",
	)
	f.assertIdle()
	name := f.names()[0]
	f.remove(name)
	f.until("the Machine is deleted", func() bool { return !slices.Contains(f.names(), name) })
	fails.Store(false)
	f.settled()
	assert.NotContains(t, f.conditions(), "injected Secret failure")
}

func TestReconcile_CleansUpJoinerWithoutBootstrapProvider(t *testing.T) {
	t.Parallel()
	f := newFixture(t).settled()
	first := f.names()
	f.double.NextJoinerDies()
	f.change(replicas(3))
	var joiner string
	f.until("a joining Machine is provisioned", func() bool {
		for _, machine := range f.machines() {
			if machine.Name != first[0] && machine.Status.Initialization.InfrastructureProvisioned != nil {
				joiner = machine.Name
			}
		}
		return joiner != ""
	})
	tokens := f.reconciler.Tokens
	config := get(f, joiner, &bootstrapv1.K0sControllerConfig{})
	record, err := tokens.Record(t.Context(), config, f.cluster.Name, jointoken.Controller)
	require.NoError(t, err)
	require.NoError(t, tokens.Ensure(t.Context(), f.workload, record))
	foreign := func(crd *metav1.PartialObjectMetadata) bool {
		crd.Labels[clusterv1.ProviderNameLabel] = "bootstrap-other"
		return true
	}
	f.reconciler = f.newReconciler(withConfigCRD(foreign))
	f.remove(joiner)
	f.until("the Machine is deleted", func() bool { return !slices.Contains(f.names(), joiner) })
	f.requireCondition(controlplanev1.BootstrapProviderReadyCondition, metav1.ConditionFalse)
	assert.Zero(t, f.double.Learners(), "the learner is removed")
	valid, err := tokens.IsValid(t.Context(), f.workload, record)
	require.NoError(t, err)
	assert.False(t, valid, "the join token is revoked")
}

func TestReconcile_NewClusterWaitsForTemplate(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	missing := blockerCases()["TemplateMissing"]
	missing.inject(f)
	f.reconcile()
	assert.Contains(
		t,
		f.requireCondition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionFalse).Message,
		missing.message,
	)
	assert.Empty(t, records.ControlPlane.Get(f.controlPlane).NextMachine)
	missing.fix(f)
	f.settled()
}
