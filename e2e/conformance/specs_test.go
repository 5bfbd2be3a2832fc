// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package conformance

import (
	"context"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	capie2e "sigs.k8s.io/cluster-api/test/e2e"

	"github.com/k0smotron/k0smotron/e2e/framework"
)

var _ = ginkgo.Describe("QuickStart", func() {
	for _, flavor := range []string{"hosted", "hosted-clusterclass", "machines", "machines-clusterclass"} {
		ginkgo.Describe(flavor, func() {
			capie2e.QuickStartSpec(context.Background(), func() capie2e.QuickStartSpecInput {
				return capie2e.QuickStartSpecInput{
					E2EConfig: config, ClusterctlConfigPath: clusterctlConfig, BootstrapClusterProxy: proxy,
					ArtifactFolder: artifacts, InfrastructureProvider: infrastructure, SkipCleanup: framework.KeepClusters(),
					ControlPlaneWaiters: waiters, Flavor: &flavor,
				}
			})
		})
	}
})

var _ = ginkgo.Describe("KCPRemediation machines", func() {
	capie2e.KCPRemediationSpec(context.Background(), func() capie2e.KCPRemediationSpecInput {
		return capie2e.KCPRemediationSpecInput{
			E2EConfig: config, ClusterctlConfigPath: clusterctlConfig, BootstrapClusterProxy: proxy,
			ArtifactFolder: artifacts, InfrastructureProvider: infrastructure, SkipCleanup: framework.KeepClusters(),
		}
	})
})

var _ = ginkgo.Describe("MachineDeploymentScale hosted", func() {
	capie2e.MachineDeploymentScaleSpec(context.Background(), func() capie2e.MachineDeploymentScaleSpecInput {
		return capie2e.MachineDeploymentScaleSpecInput{
			E2EConfig: config, ClusterctlConfigPath: clusterctlConfig, BootstrapClusterProxy: proxy,
			ArtifactFolder: artifacts, InfrastructureProvider: infrastructure, SkipCleanup: framework.KeepClusters(),
			ControlPlaneWaiters: waiters, Flavor: "hosted",
		}
	})
})

var _ = ginkgo.Describe("MachineDeploymentRemediation hosted", func() {
	capie2e.MachineDeploymentRemediationSpec(context.Background(), func() capie2e.MachineDeploymentRemediationSpecInput {
		return capie2e.MachineDeploymentRemediationSpecInput{
			E2EConfig: config, ClusterctlConfigPath: clusterctlConfig, BootstrapClusterProxy: proxy,
			ArtifactFolder: artifacts, InfrastructureProvider: infrastructure, SkipCleanup: framework.KeepClusters(),
			ControlPlaneWaiters: waiters,
		}
	})
})

var _ = ginkgo.Describe("MachinePool hosted", func() {
	// The spec passes no intervals for MachineDeployments, so the framework uses Gomega's default timeout.
	ginkgo.BeforeEach(func() {
		gomega.SetDefaultEventuallyTimeout(10 * time.Minute)
		gomega.SetDefaultEventuallyPollingInterval(500 * time.Millisecond)
		ginkgo.DeferCleanup(gomega.SetDefaultEventuallyTimeout, time.Second)
	})
	capie2e.MachinePoolSpec(context.Background(), func() capie2e.MachinePoolInput {
		return capie2e.MachinePoolInput{
			E2EConfig: config, ClusterctlConfigPath: clusterctlConfig, BootstrapClusterProxy: proxy,
			ArtifactFolder: artifacts, InfrastructureProvider: infrastructure, SkipCleanup: framework.KeepClusters(),
			ControlPlaneWaiters: waiters,
		}
	})
})

var _ = ginkgo.Describe("ClusterDeletion hosted", func() {
	capie2e.ClusterDeletionSpec(context.Background(), func() capie2e.ClusterDeletionSpecInput {
		return capie2e.ClusterDeletionSpecInput{
			E2EConfig: config, ClusterctlConfigPath: clusterctlConfig, BootstrapClusterProxy: proxy,
			ArtifactFolder: artifacts, InfrastructureProvider: infrastructure, SkipCleanup: framework.KeepClusters(),
			ControlPlaneWaiters: waiters, Flavor: new("hosted-clusterclass"),
			ClusterDeletionPhases: []capie2e.ClusterDeletionPhase{
				{ObjectFilter: kinds("MachineDeployment", "MachineSet", "Machine"), BlockingObjectFilter: kinds("Machine")},
				{ObjectFilter: kinds("K0smotronControlPlane"), BlockingObjectFilter: kinds("K0smotronControlPlane")},
				{ObjectFilter: kinds("DevCluster"), BlockingObjectFilter: kinds("DevCluster")},
			},
		}
	})
})

var _ = ginkgo.Describe("ClusterClassChanges hosted", func() {
	capie2e.ClusterClassChangesSpec(context.Background(), func() capie2e.ClusterClassChangesSpecInput {
		return capie2e.ClusterClassChangesSpecInput{
			E2EConfig: config, ClusterctlConfigPath: clusterctlConfig, BootstrapClusterProxy: hostedClassProxy{proxy},
			ArtifactFolder: artifacts, InfrastructureProvider: infrastructure, SkipCleanup: framework.KeepClusters(),
			ControlPlaneWaiters: waiters, Flavor: "clusterclass-changes",
			ModifyControlPlaneFields: map[string]any{"spec.podMetadata.labels.conformance": "changed"},
			ModifyMachineDeploymentBootstrapConfigTemplateFields: map[string]any{
				"spec.template.spec.preK0sCommands": []any{"echo changed"},
			},
			ModifyMachineDeploymentInfrastructureMachineTemplateFields: map[string]any{
				"spec.template.spec.backend.docker.bootstrapTimeout": "10m0s",
			},
		}
	})
})

func kinds(names ...string) func(corev1.ObjectReference, []metav1.OwnerReference) bool {
	return func(object corev1.ObjectReference, _ []metav1.OwnerReference) bool {
		return slices.Contains(names, object.Kind)
	}
}
