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

// stepInterval is how often the simulated components run. With up to 25% jitter, it approximates k0s's 5-second lease
// renewal.
const stepInterval = 4 * time.Second

// fleet is the set of simulated Clusters.
type fleet struct {
	// simulatorClient is the client of the simulated components. It is cached to minimize their load.
	simulatorClient client.Client
	size            int
	clusters        []*simulatedCluster
}

type simulatedCluster struct {
	*double.Frontend

	management client.Client
	key        client.ObjectKey
}

// startManager starts the manager as its Deployment does.
func startManager(b *testing.B) *program.Program {
	b.Helper()
	_, err := envtest.InstallCRDs(env.Config, envtest.CRDInstallOptions{
		Paths: []string{"../../testdata/bootstrap-crds"}, ErrorIfPathMissing: true, MaxTime: waitTimeout,
	})
	require.NoError(b, err)
	provider, err := app.Provider()
	require.NoError(b, err)
	manager := program.New(b, env, provider, "--pod-image=example.org/manager:v1")
	manager.Start(b, "../..")
	return manager
}

func newFleet(b *testing.B, size int) *fleet {
	b.Helper()
	return &fleet{simulatorClient: env.CachedClient(b), size: size}
}

// Create creates the Clusters one at a time and starts their simulations.
func (f *fleet) Create(b *testing.B) {
	b.Helper()
	for range f.size {
		key := client.ObjectKey{Namespace: env.Namespace(b), Name: testenv.ClusterName}
		s := &simulatedCluster{management: f.simulatorClient, key: key}
		s.Frontend = double.New(double.Options{
			Management: f.simulatorClient, Workload: k0scluster.InMemory(), Cluster: key, Clock: clock.RealClock{},
		}).Serve(b)
		createCluster(b, key.Namespace, s.Endpoint(), fleetReplicas)
		f.clusters = append(f.clusters, s)
		testenv.RunPeriodically(b, wait.Jitter(stepInterval, 0.25), s.step)
		time.Sleep(createInterval)
	}
}

// step advances the Double and the remaining parts of Cluster API.
func (s *simulatedCluster) step(ctx context.Context) error {
	return errors.Join(s.Step(ctx), s.setInitialized(ctx), s.setInfrastructureReady(ctx))
}

// setInitialized copies the initialization status to the Cluster, as Cluster API does.
func (s *simulatedCluster) setInitialized(ctx context.Context) error {
	cluster, controlPlane := &clusterv1.Cluster{}, &controlplanev1.K0sControlPlane{}
	if err := errors.Join(s.management.Get(ctx, s.key, cluster), s.management.Get(ctx, s.key, controlPlane)); err != nil {
		return client.IgnoreNotFound(err)
	}
	if !controlPlane.Initialized() || contract.ControlPlaneInitialized(cluster) {
		return nil
	}
	before := cluster.DeepCopy()
	cluster.Status.Initialization.ControlPlaneInitialized = new(true)
	return s.management.Status().Patch(ctx, cluster, client.MergeFrom(before))
}

// setInfrastructureReady sets the InfrastructureReady condition on provisioned Machines, as Cluster API does.
func (s *simulatedCluster) setInfrastructureReady(ctx context.Context) error {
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

// Missing describes a control plane that has not converged, or returns "".
func (f *fleet) Missing(b *testing.B) string {
	b.Helper()
	for _, s := range f.clusters {
		controlPlane := &controlplanev1.K0sControlPlane{}
		if err := f.simulatorClient.Get(b.Context(), s.key, controlPlane); err != nil || !isConverged(controlPlane) {
			return fmt.Sprintf("%s: %v", s.key, controlPlane.Status.Conditions)
		}
	}
	return ""
}

func isConverged(controlPlane *controlplanev1.K0sControlPlane) bool {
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

// Touch updates every Cluster and returns the expected number of reconciles: one for the update and one periodic.
func (f *fleet) Touch(b *testing.B) int {
	b.Helper()
	for _, s := range f.clusters {
		testenv.Touch(b, f.simulatorClient, s.key)
	}
	return 2 * len(f.clusters)
}
