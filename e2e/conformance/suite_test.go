// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package conformance runs Cluster API's own e2e specs against k0smotron on Cluster API's Docker provider.
// See docs/conformance.md.
package conformance

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/go-logr/logr"
	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clusterv1 "sigs.k8s.io/cluster-api/api/core/v1beta2"
	capie2e "sigs.k8s.io/cluster-api/test/e2e"
	capiframework "sigs.k8s.io/cluster-api/test/framework"
	"sigs.k8s.io/cluster-api/test/framework/clusterctl"
	"sigs.k8s.io/cluster-api/util/conditions"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/k0s"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/lifecycle"
	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
	"github.com/k0smotron/k0smotron/e2e/lab/repository"
)

// The inputs that all specs share.
var (
	proxy            capiframework.ClusterProxy
	clusterctlConfig string
	artifacts        string
	infrastructure   = new(repository.DockerProvider().Name)

	config = &clusterctl.E2EConfig{
		Variables: map[string]string{capie2e.KubernetesVersion: layout.KubernetesVersion + "+k0s"},
		Intervals: map[string][]string{
			"default/wait-cluster":             {"5m", "2s"},
			"default/wait-control-plane":       {"10m", "2s"},
			"default/wait-worker-nodes":        {"10m", "2s"},
			"default/wait-machine-pool-nodes":  {"10m", "2s"},
			"default/wait-machine-remediation": {"10m", "2s"},
			"default/wait-machine-upgrade":     {"10m", "2s"},
			"default/wait-machine-provisioned": {"10m", "2s"},
			"default/wait-machines":            {"10m", "5s"},
			"default/check-machines-stable":    {"15s", "3s"},
			"default/wait-delete-cluster":      {"5m", "2s"},
		},
	}

	// The default waiters look for a KubeadmControlPlane.
	waiters = clusterctl.ControlPlaneWaiters{
		WaitForControlPlaneInitialized:   waitForCondition(clusterv1.ClusterControlPlaneInitializedCondition),
		WaitForControlPlaneMachinesReady: waitForCondition(clusterv1.ClusterControlPlaneAvailableCondition),
	}
)

// clusterInfo is the ConfigMap from which the KCPRemediation spec reads the address of the management cluster.
const clusterInfo = `
apiVersion: v1
kind: ConfigMap
metadata: {name: cluster-info, namespace: kube-public}
data:
  kubeconfig: |
    clusters: [{name: "", cluster: {server: "` + layout.APIServerURL + `"}}]
`

func TestConformance(t *testing.T) {
	log.SetLogger(logr.Discard())
	lab, err := lifecycle.New(os.Stdout)
	require.NoError(t, err)
	require.NoError(t, lab.Up(t.Context()))
	require.NoError(t, lab.AddDocker(t.Context()))
	require.NoError(t, mgmt.Apply(t.Context(), lab.Paths, clusterInfo))
	writeFlavors(t, lab.Paths)
	t.Setenv("K0S_BUILD", filepath.Ext(k0s.Version)[1:])

	gomega.RegisterFailHandler(ginkgo.Fail)
	scheme := runtime.NewScheme()
	capiframework.TryAddDefaultSchemes(scheme)
	proxy = capiframework.NewClusterProxy("lab", lab.Paths.Kubeconfig(), scheme)
	clusterctlConfig = lab.Paths.ClusterctlConfig()
	artifacts = filepath.Join(lab.Paths.Logs(), "conformance")
	ginkgo.RunSpecs(t, "Cluster API conformance")
}

// writeFlavors adds our Docker templates, and the variants that some specs require, to the Docker provider's repository.
func writeFlavors(t *testing.T, paths layout.Paths) {
	t.Helper()
	hosted := filepath.Join(paths.Repo, "controlplane-incluster", "templates", "cluster-template-docker")
	machines := filepath.Join(paths.Repo, "controlplane-machines", "templates", "cluster-template-docker")
	for flavor, files := range map[string][]string{
		"hosted":                {hosted + ".yaml"},
		"hosted-clusterclass":   {hosted + "-clusterclass.yaml"},
		"machines":              {machines + ".yaml"},
		"machines-clusterclass": {machines + "-clusterclass.yaml"},
		"clusterclass-changes":  {hosted + "-clusterclass.yaml", "testdata/clusterclass-changes.yaml"},
		"md-remediation":        {hosted + ".yaml", "testdata/md-remediation.yaml"},
		"machine-pool":          {hosted + ".yaml", "testdata/machine-pool.yaml"},
		"kcp-remediation":       {machines + ".yaml", "testdata/kcp-remediation.yaml"},
	} {
		template, err := framework.OfflineTemplate(files...)
		require.NoError(t, err)
		if patch, found := flavorPatches[flavor]; found {
			template, err = patch(template)
			require.NoError(t, err)
		}
		file := filepath.Join(repository.DockerProvider().Dir(paths), "cluster-template-"+flavor+".yaml")
		require.NoError(t, layout.Write(file, []byte(template), 0o644))
	}
	// For a template from a repository, clusterctl requires these files even if the template contains its ClusterClass.
	for _, file := range []string{"clusterclass-k0s-docker-hosted.yaml", "clusterclass-k0s-docker-machines.yaml"} {
		require.NoError(t, layout.Write(filepath.Join(repository.DockerProvider().Dir(paths), file), []byte("\n"), 0o644))
	}
}

var flavorPatches = map[string]framework.Change{
	// The spec scales the pool to zero and then requires at least one Machine.
	"machine-pool": framework.Patch("MachineDeployment", `{spec: {replicas: 1}}`),
	"kcp-remediation": framework.Patch("K0sControlPlane", `{spec: {k0sConfigSpec: {
		files: [{path: /etc/wait-for-signal.sh, contentFrom: {secretRef: {name: wait-for-signal, key: script}}}],
		preK0sCommands: [sh /etc/wait-for-signal.sh]}}}`),
}

// waitForCondition returns a waiter for a condition that Cluster API copies from the control plane to the Cluster.
func waitForCondition(condition string) clusterctl.Waiter {
	return func(
		ctx context.Context,
		input clusterctl.ApplyCustomClusterTemplateAndWaitInput,
		result *clusterctl.ApplyCustomClusterTemplateAndWaitResult,
	) {
		gomega.Eventually(func() (*metav1.Condition, error) {
			err := input.ClusterProxy.GetClient().Get(ctx, client.ObjectKeyFromObject(result.Cluster), result.Cluster)
			return conditions.Get(result.Cluster, condition), err
		}, input.WaitForControlPlaneIntervals...).Should(gomega.HaveField("Status", metav1.ConditionTrue))
	}
}
