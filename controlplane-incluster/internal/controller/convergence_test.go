// SPDX-License-Identifier: Apache-2.0

package controller_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-incluster/internal/desired"
	"github.com/k0smotron/k0smotron/shared/pki"
	"github.com/k0smotron/k0smotron/shared/testenv/exhaustive"
)

// disruption is a change or failure that affects a running control plane.
type disruption struct {
	name string
	do   func(f *fixture, n int)
}

func disruptions() []disruption {
	return []disruption{
		{"UserChangesFlags", func(f *fixture, n int) {
			f.change(func(c *controlplanev1.K0smotronControlPlane) {
				c.Spec.ControlPlaneFlags = []string{fmt.Sprintf("--logging=kubelet=%d", n)}
			})
		}},
		{"UserChangesNodeLocal", func(f *fixture, n int) {
			f.change(k0sConfig(fmt.Sprintf(`{"spec":{"api":{"extraArgs":{"v":"%d"}}}}`, n)))
		}},
		{"UserChangesClusterWide", func(f *fixture, n int) {
			f.change(k0sConfig(fmt.Sprintf(`{"spec":{"scheduler":{"extraArgs":{"v":"%d"}}}}`, n)))
		}},
		{"UserUpgrades", func(f *fixture, n int) {
			f.change(func(c *controlplanev1.K0smotronControlPlane) { c.Spec.Version = fmt.Sprintf("v1.36.%d+k0s.0", 4+n) })
		}},
		{"PodIsLost", func(f *fixture, _ int) { f.runK0s(0) }},
		{"EtcdIsLost", func(f *fixture, _ int) { f.runEtcd(0) }},
		{"ProviderIsUpgraded", func(f *fixture, n int) {
			f.reconciler = newReconciler(env.Client, f.clock, f.workload)
			f.reconciler.Provider = desired.Provider{Image: fmt.Sprintf("registry.example.org/manager:v0.%d.0", n)}
		}},
		{"TimePasses", func(f *fixture, _ int) { f.step(pki.LeafValidity / 5) }},
		{"SecretIsLost", func(f *fixture, n int) {
			secrets := &corev1.SecretList{}
			require.NoError(f.t, env.Client.List(f.t.Context(), secrets, inNamespace(f)))
			require.NoError(f.t, env.Client.Delete(f.t.Context(), &secrets.Items[n%len(secrets.Items)]))
			f.reconcile() // Restore this Secret before its other copy can be deleted.
		}},
	}
}

func TestReconcile_ConvergesAfterRandomDisruptions(t *testing.T) {
	t.Parallel()
	runs := uint64(3)
	if exhaustive.Enabled() {
		runs = 12
	}
	for seed := range runs {
		t.Run(fmt.Sprintf("Seed%d", seed), func(t *testing.T) {
			t.Parallel()
			f := newFixture(t).available()
			before := f.clusterIdentity()
			random := rand.New(rand.NewPCG(seed, seed))
			var history []string
			for n := range 10 {
				next := disruptions()[random.IntN(len(disruptions()))]
				history = append(history, next.name)
				next.do(f, n)
				if random.IntN(2) == 0 {
					f.reconcile()
				}
			}
			f.settle()
			assert.Equal(t, before, f.clusterIdentity(), "%v", history)
			f.condition(controlplanev1.AvailableCondition, metav1.ConditionTrue)
			f.condition(controlplanev1.ConfigurationAppliedCondition, metav1.ConditionTrue)
			f.condition(controlplanev1.RollingOutCondition, metav1.ConditionFalse)
			assert.Equal(t, f.controlPlane.Spec.Version, f.controlPlane.Status.Version, "%v", history)
			versions := f.versions()
			f.reconcile()
			assert.Equal(t, versions, f.versions(), "%v", history)
		})
	}
}

// settle reconciles and runs the pods until all rollouts are complete.
func (f *fixture) settle() {
	f.t.Helper()
	for range 6 {
		f.reconcile()
		f.runEtcd(1)
		f.runK0s(1)
	}
	f.reconcile()
	f.reconcile()
}

// clusterIdentity returns the endpoint and the CAs, which must never change.
func (f *fixture) clusterIdentity() map[string]string {
	f.t.Helper()
	identity := map[string]string{"endpoint": fmt.Sprint(f.controlPlane.Spec.ControlPlaneEndpoint)}
	for _, purpose := range pki.Purposes() {
		identity[string(purpose)] = string(f.secret(string(purpose)).Data[pki.CertKey])
	}
	return identity
}
