// SPDX-License-Identifier: Apache-2.0

package app_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/clock"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-machines/api/v1beta2"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/app"
	"github.com/k0smotron/k0smotron/controlplane-machines/internal/testenv/double"
	"github.com/k0smotron/k0smotron/shared/conditions"
	"github.com/k0smotron/k0smotron/shared/contract"
	"github.com/k0smotron/k0smotron/shared/testenv"
	"github.com/k0smotron/k0smotron/shared/testenv/k0scluster"
	"github.com/k0smotron/k0smotron/shared/testenv/program"
)

// turn is how often everybody outside does what is to be done. Each takes up to a quarter longer, or many would act in
// the same moment for ever: k0s renews its leases every 5 s.
const turn = 4 * time.Second

// fleet is the world around the manager.
type fleet struct {
	// outside reads and writes for everybody but the manager, from a cache, so that the outside costs little.
	outside client.Client
	size    int
	sites   []*site
}

// site is one Cluster.
type site struct {
	*double.Front

	management client.Client
	key        client.ObjectKey
}

// startManager starts the manager as its Deployment does.
func startManager(b *testing.B) *program.Program {
	b.Helper()
	_, err := envtest.InstallCRDs(env.Config, envtest.CRDInstallOptions{
		Paths: []string{"../../testdata/bootstrap-crds"}, ErrorIfPathMissing: true, MaxTime: within,
	})
	require.NoError(b, err)
	provider, err := app.Provider()
	require.NoError(b, err)
	manager := program.New(b, env, provider)
	manager.Start(b, "../..")
	return manager
}

func newFleet(b *testing.B, size int) *fleet {
	b.Helper()
	return &fleet{outside: env.CachedClient(b), size: size}
}

// Create asks for one Cluster after the other, and lets everybody else play.
func (f *fleet) Create(b *testing.B) {
	b.Helper()
	for range f.size {
		key := client.ObjectKey{Namespace: env.Namespace(b), Name: testenv.ClusterName}
		s := &site{management: f.outside, key: key}
		s.Front = double.New(double.Options{
			Management: f.outside, Workload: k0scluster.InMemory(), Cluster: key, Clock: clock.RealClock{},
		}).Serve(b)
		createCluster(b, key.Namespace, s.Endpoint(), fleetReplicas)
		f.sites = append(f.sites, s)
		testenv.RunPeriodically(b, wait.Jitter(turn, 0.25), s.turn)
		time.Sleep(arrival)
	}
}

// turn is one turn of everybody: those that the Double plays, and the rest of Cluster API's core.
func (s *site) turn(ctx context.Context) error {
	return errors.Join(s.Turn(ctx), s.tellInitialized(ctx), s.tellInfrastructure(ctx))
}

// tellInitialized is core: it copies from the control plane to the Cluster that it is initialised, and then connects.
func (s *site) tellInitialized(ctx context.Context) error {
	tiger, controlPlane := &clusterv1.Cluster{}, &controlplanev1.K0sControlPlane{}
	if err := errors.Join(s.management.Get(ctx, s.key, tiger), s.management.Get(ctx, s.key, controlPlane)); err != nil {
		return client.IgnoreNotFound(err)
	}
	if !controlPlane.Initialized() || contract.ControlPlaneInitialized(tiger) {
		return nil
	}
	before := tiger.DeepCopy()
	tiger.Status.Initialization.ControlPlaneInitialized = new(true)
	return s.management.Status().Patch(ctx, tiger, client.MergeFrom(before))
}

// tellInfrastructure is core: it tells since when the infrastructure of a Machine is ready.
func (s *site) tellInfrastructure(ctx context.Context) error {
	machines := &clusterv1.MachineList{}
	if err := s.management.List(ctx, machines, client.InNamespace(s.key.Namespace)); err != nil {
		return err
	}
	for i := range machines.Items {
		machine := &machines.Items[i]
		ready := machine.Status.Initialization.InfrastructureProvisioned
		if ready == nil || !*ready || conditions.Get(machine, clusterv1.InfrastructureReadyCondition) != nil {
			continue
		}
		before := machine.DeepCopy()
		conditions.Set(machine, clusterv1.InfrastructureReadyCondition, conditions.True(clusterv1.ReadyReason, ""))
		patch := client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})
		if err := s.management.Status().Patch(ctx, machine, patch); err != nil {
			return err
		}
	}
	return nil
}

// Missing tells about a control plane that is not as asked for yet.
func (f *fleet) Missing(b *testing.B) string {
	b.Helper()
	for _, s := range f.sites {
		controlPlane := &controlplanev1.K0sControlPlane{}
		if err := f.outside.Get(b.Context(), s.key, controlPlane); err != nil || !asAskedFor(controlPlane) {
			return fmt.Sprintf("%s: %v", s.key, controlPlane.Status.Conditions)
		}
	}
	return ""
}

func asAskedFor(controlPlane *controlplanev1.K0sControlPlane) bool {
	for _, condition := range []string{
		controlplanev1.AvailableCondition, controlplanev1.MachinesUpToDateCondition,
		controlplanev1.ConfigurationAppliedCondition,
	} {
		if !conditions.IsTrue(controlPlane, condition) {
			return false
		}
	}
	return *controlPlane.Status.UpToDateReplicas == fleetReplicas && *controlPlane.Status.Replicas == fleetReplicas
}

// Touch changes every Cluster a little. Each control plane is looked at because of that, and because it is time to.
func (f *fleet) Touch(b *testing.B) int {
	b.Helper()
	for _, s := range f.sites {
		testenv.Touch(b, f.outside, s.key)
	}
	return 2 * len(f.sites)
}
