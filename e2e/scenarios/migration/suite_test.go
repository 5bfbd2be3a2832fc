// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package migration migrates clusters from k0sproject's k0smotron ("upstream"), in a management cluster of its own.
package migration

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/dist"
	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
	"github.com/k0smotron/k0smotron/e2e/lab/machines"
	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
)

const (
	upstream = "k0sproject-k0smotron"
	// address is the last load balancer address, which the lab's own management cluster is least likely to use.
	address = "10.211.0.249"
)

var lab *framework.Lab

func TestMain(m *testing.M) {
	os.Exit(framework.Run(m, &lab, "bootstrap", "controlplane-incluster", "controlplane-machines"))
}

type fixture struct {
	framework.SecondaryLab

	hosted, machines framework.Cluster
	// kine has a NodePort Service and no workers.
	kine framework.Cluster
	// dir contains the command and its files. It outlives the test, so that steps can be rerun with KEEP.
	dir string
}

func newFixture(t *testing.T) fixture {
	f := fixture{SecondaryLab: lab.CreateEmptyManagement(t, "migration")}
	f.TakeOverAddress(t, address)
	f.hosted, f.machines = f.Prepare(t, "old-hosted"), f.PrepareOnMachines(t, "old-machines")
	f.kine = f.Prepare(t, "old-kine")
	f.dir = filepath.Join(lab.Paths.State, f.ManagerNode)
	return f
}

func (f fixture) clusters() []framework.Cluster { return []framework.Cluster{f.hosted, f.machines} }

func (f fixture) installClusterAPI(t *testing.T) {
	f.InstallClusterAPI(t)
	f.AddDisks(t, slices.Repeat(f.Nodes, 10)...)
	for volume := range strings.FieldsSeq(f.Kubectl(t, "get", "pv", "-o", "name")) { // The snapshots need a larger disk.
		f.Kubectl(t, "patch", volume, `--patch={"spec":{"capacity":{"storage":"10Gi"}}}`)
	}
}

func (f fixture) installUpstream(t *testing.T) {
	f.ImportImages(t, os.Getenv("UPSTREAM_IMAGES"))
	config := []byte("cert-manager: {externallyProvisioned: 'true'}\nproviders:\n")
	repository := filepath.Join(lab.Paths.State, "repository")
	config = fmt.Appendf(config, "- {name: cluster-api, type: CoreProvider, url: %q}\n",
		filepath.Join(repository, "cluster-api", "latest", "core-components.yaml"))
	for prefix, kind := range map[string]string{"bootstrap": "BootstrapProvider", "control-plane": "ControlPlaneProvider"} {
		dir, components := filepath.Join(f.dir, prefix+"-"+upstream, "v2.1.0"), prefix+"-components.yaml"
		for _, name := range []string{components, "metadata.yaml"} {
			content, err := os.ReadFile(filepath.Join(os.Getenv("UPSTREAM_COMPONENTS"), name))
			require.NoError(t, err)
			require.NoError(t, layout.Write(filepath.Join(dir, name), content, 0o644))
		}
		config = fmt.Appendf(config, "- {name: %s, type: %s, url: %q}\n", upstream, kind, filepath.Join(dir, components))
	}
	file := filepath.Join(f.dir, "clusterctl.yaml")
	require.NoError(t, layout.Write(file, config, 0o644))
	require.NoError(t, command.Run(t.Context(), "env", "CLUSTERCTL_DISABLE_VERSIONCHECK=true",
		f.Paths.Bin("capi", layout.ClusterAPIVersion, "clusterctl"), "init", "--config="+file,
		"--kubeconfig="+f.Paths.Kubeconfig(), "--bootstrap="+upstream, "--control-plane="+upstream, "--wait-providers"))
}

// upstreamManifests rewrites the lab's manifests for upstream, and otherwise keeps its defaults.
func (f fixture) upstreamManifests(t *testing.T) string {
	const disabled = `["--disable-components=metrics-server,update-prober"`
	download := `downloadOptions: null, downloadURL: "http://` + machines.DownloadAddress + `/k0s-v1.36.3+k0s.2-` +
		runtime.GOARCH + `"`
	workers := framework.Patch("K0sWorkerConfigTemplate", `{spec: {template: {spec: {`+download+`}}}}`)
	return f.hosted.Manifests(t, workers,
		framework.Patch("K0smotronControlPlane", `{spec: {version: v1.36.3+k0s.2, image: null, storage: null,
			controlPlaneFlags: `+disabled+`], patches: [{target: {kind: Service, component: control-plane},
			patch: {type: merge, content: '{"spec": {"loadBalancerIP": "`+address+`"}}'}}]}}`), skipVersionCheck(),
	) + "\n---\n" + f.machines.Manifests(t, workers, skipVersionCheck(),
		framework.Patch("LabCluster", `{spec: {loadBalancer: {ports: [6443, 8132]}}}`),
		framework.Patch("K0sControlPlane", `{apiVersion: controlplane.cluster.x-k8s.io/v1beta1, spec: {updateStrategy: null,
			k0sConfigSpec: {`+download+`, args: `+disabled+`, --ignore-pre-flight-checks]},
			machineTemplate: {spec: null, infrastructureRef: {apiVersion: infrastructure.cluster.x-k8s.io/v1beta2,
				kind: LabMachineTemplate, name: old-machines-controllers, namespace: default}}}}`))
}

// createKine passes the database URL in the spec, from which the migration must move it to a Secret.
func (f fixture) createKine(t *testing.T, database *framework.Database) {
	source, _, _ := strings.Cut(database.Source, "?")
	require.NoError(t, mgmt.Apply(t.Context(), f.Paths, f.kine.Manifests(t,
		framework.Remove("MachineDeployment"), framework.Remove("K0sWorkerConfigTemplate"),
		framework.Patch("K0smotronControlPlane", `{spec: {version: v1.36.3+k0s.2, image: null,
			service: {type: NodePort, apiPort: 30043, konnectivityPort: 30032},
			storage: {type: kine, etcd: null, kine: {dataSourceURL: "`+source+`?sslmode=require"}}}}`))))
	f.waitFor(t, "k0smotroncontrolplane/old-kine", "condition=Available")
	f.saveKubeconfig(t, f.kine)
}

// skipVersionCheck lets workers use the version that kubelets report, although the control plane specifies a build.
func skipVersionCheck() framework.Change {
	return framework.Patch("MachineDeployment",
		`{metadata: {annotations: {machineset.cluster.x-k8s.io/skip-preflight-checks: ControlPlaneVersionSkew}}}`)
}

const components = "--components=bootstrap.yaml,hosted.yaml,machines.yaml"

// prepareCommand follows the preparation in docs/migrate.md.
func (f fixture) prepareCommand(t *testing.T) {
	for file, provider := range map[string]string{
		"bootstrap.yaml": "--bootstrap=k0smotron", "hosted.yaml": "--control-plane=k0smotron",
		"machines.yaml": "--control-plane=k0smotron-machines",
	} {
		text, err := f.Clusterctl(t.Context(), "generate", "provider", provider)
		require.NoError(t, err)
		require.NoError(t, layout.Write(filepath.Join(f.dir, file), []byte(text), 0o644))
	}
	require.NoError(t, dist.BuildCLI(t.Context(), f.Paths.Repo, dist.Providers()[1],
		dist.Platform{OS: runtime.GOOS, Arch: runtime.GOARCH}, filepath.Join(f.dir, "k0smotron-migrate")))
}

func (f fixture) command(t *testing.T, args ...string) *exec.Cmd {
	t.Log("k0smotron-migrate", strings.Join(args, " "))
	cmd := exec.CommandContext(t.Context(), "./k0smotron-migrate", args...)
	cmd.Dir, cmd.Env = f.dir, append(os.Environ(), "KUBECONFIG="+f.Paths.Kubeconfig())
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	return cmd
}
