// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/framework/page"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

// TestDataOutlivesObjects deletes, renames and restores the objects of one cluster in a namespace of its own.
func TestDataOutlivesObjects(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.Parallel(t, 6*time.Minute)
	f := &recoveryFixture{cluster: lab.Prepare(t, "phoenix"), dir: t.TempDir()}
	lab.Kubectl(t, "create", "namespace", f.cluster.Name)
	defer lab.Kubectl(t, "delete", "namespace", f.cluster.Name, "--ignore-not-found", "--timeout=5m")

	// An application's Service has the name of a child object.
	f.sh(t, "kubectl create service clusterip phoenix-api --tcp=80")
	f.submit(t, "apply")
	f.sh(
		t,
		`kubectl wait k0smcp phoenix --timeout=2m --for=jsonpath='{.status.conditions[?(@.type=="EndpointReady")].reason}'=NameConflict`,
	)
	require.Equal(t, `ClusterIP{"app":"phoenix-api"}`,
		f.sh(t, "kubectl get service phoenix-api -o jsonpath={.spec.type}{.spec.selector}{.metadata.ownerReferences}"))
	f.sh(t, "kubectl delete service phoenix-api")
	f.waitForAvailable(t, "phoenix")
	f.sh(t, "kubectl get secret phoenix-kubeconfig -o jsonpath={.data.value} | base64 -d > workload")
	f.sh(t, "workload create configmap precious")
	f.original = f.sh(t, fingerprintScript)

	step := func(name string, run func(*testing.T)) {
		f.cluster.Step(t, name, func(t *testing.T, _ framework.Cluster) { run(t); f.verify(t, "phoenix") })
	}
	step("SimilarName", f.similarName)
	step("Replace", func(t *testing.T) { f.submit(t, "replace") })
	step("Recreate", f.recreate)
	step("Rename", f.rename)
	step("DeleteAllSecrets", func(t *testing.T) {
		f.sh(t, "kubectl delete secrets --selector=cluster.x-k8s.io/cluster-name --timeout=3m")
	})
	step("RestoreNamespace", f.restoreNamespace)
	t.Run("DeleteClusterWithoutControlPlane", func(t *testing.T) {
		f.sh(
			t,
			"kubectl delete k0smcp phoenix --timeout=2m; kubectl delete cluster phoenix --cascade=foreground --timeout=3m",
		)
		f.eventually(t, `! kubectl get pvc,secrets,services,deployments,statefulsets -o name | grep . >&2`)
	})
}

// fingerprintScript identifies the keys and the data. The original kubeconfig also verifies the address.
const fingerprintScript = `kubectl get secrets phoenix-ca phoenix-etcd phoenix-proxy phoenix-sa -o 'jsonpath={.items[*].data}' | sha256sum
workload get configmap precious -o jsonpath={.metadata.uid}`

type recoveryFixture struct {
	cluster       framework.Cluster
	dir, original string
}

// run runs a script in which kubectl defaults to the cluster's namespace, and workload connects to its cluster IP.
func (f *recoveryFixture) run(t *testing.T, script string) (string, error) {
	output, err := command.Output(t.Context(), "env", "--chdir="+f.dir, "KUBECONFIG="+lab.Paths.Kubeconfig(),
		"PATH="+filepath.Dir(lab.Paths.Kubernetes("kubectl"))+":"+os.Getenv("PATH"), "namespace="+f.cluster.Name,
		"sh", "-ec", `kubectl() { command kubectl -n "$namespace" "$@"; }
		workload() { ip netns exec `+layout.MgmtNetns+` kubectl --kubeconfig=workload --request-timeout=20s "$@"; }; `+script)
	return strings.TrimSpace(output), err
}

func (f *recoveryFixture) sh(t *testing.T, script string) string {
	t.Helper()
	output, err := f.run(t, script)
	require.NoError(t, err)
	return output
}

func (f *recoveryFixture) eventually(t *testing.T, script string) (output string) {
	t.Helper()
	framework.Eventually(t, 3*time.Minute, func() (err error) {
		output, err = f.run(t, script)
		return err
	})
	return output
}

// submit applies or replaces the cluster's manifests.
func (f *recoveryFixture) submit(t *testing.T, verb string, changes ...framework.Change) {
	t.Helper()
	changes = append(changes, fastStart(), framework.Patch(controlPlane, `{spec: {service: {type: ClusterIP}}}`),
		framework.Remove("MachineDeployment"),
		framework.Remove("K0sWorkerConfigTemplate"), framework.Remove("LabMachineTemplate"))
	for _, kind := range []string{"Cluster", "LabCluster", controlPlane} {
		changes = append(changes, framework.Patch(kind, `{metadata: {namespace: phoenix}}`))
	}
	require.NoError(
		t,
		os.WriteFile(filepath.Join(f.dir, "cluster.yaml"), []byte(f.cluster.Manifests(t, changes...)), 0o600),
	)
	f.eventually(t, "kubectl "+verb+" -f cluster.yaml")
}

func (f *recoveryFixture) waitForAvailable(t *testing.T, name string) {
	t.Helper()
	f.sh(
		t,
		"kubectl wait k0smcp "+name+" --for=condition=Available --timeout=8m || { kubectl describe k0smcp >&2; exit 1; }",
	)
}

func (f *recoveryFixture) verify(t *testing.T, name string) {
	t.Helper()
	f.waitForAvailable(t, name)
	require.Equal(t, f.original, f.eventually(t, fingerprintScript))
}

// similarName adds a hibernated Cluster whose name is a prefix of several of the first Cluster's child names.
func (f *recoveryFixture) similarName(t *testing.T) {
	const services = "kubectl get services --selector=cluster.x-k8s.io/cluster-name=phoenix -o yaml"
	before := f.sh(t, services)
	rename := `{metadata: {name: phoenix-etcd}}`
	f.submit(t, "apply", framework.Patch(controlPlane, rename), framework.Patch(controlPlane, `{spec: {replicas: 0}}`),
		framework.Patch("Cluster", rename),
		framework.Patch("Cluster", `{spec: {controlPlaneRef: {name: phoenix-etcd}, infrastructureRef: null}}`))
	f.eventually(t, "kubectl get deployment/phoenix-etcd-controlplane statefulset/phoenix-etcd-etcd")
	f.sh(t, "kubectl delete cluster phoenix-etcd --timeout=3m")
	require.Equal(t, before, f.sh(t, services))
}

func (f *recoveryFixture) recreate(t *testing.T) {
	const pods = "kubectl get pods -o 'jsonpath={.items[*].metadata.uid}'"
	before := f.sh(t, pods)
	for _, policy := range []string{"background", "foreground", "orphan"} {
		f.sh(t, "kubectl delete k0smcp phoenix --timeout=2m --cascade="+policy)
		f.eventually(
			t,
			`sed s/ClusterIP/NodePort/ cluster.yaml | kubectl apply --dry-run=server -f - 2>&1 | grep 'already has data'`,
		)
		require.Equal(t, f.original, f.eventually(t, fingerprintScript))
		f.submit(t, "apply")
		f.verify(t, "phoenix")
	}
	require.Equal(t, before, f.sh(t, pods), "no pod may restart")
}

// rename prunes first and in the foreground, like Argo CD, and reverts in the opposite order.
func (f *recoveryFixture) rename(t *testing.T) {
	lab.Apply(t, `apiVersion: cluster.x-k8s.io/v1beta2
kind: Machine
metadata: {name: worker, namespace: phoenix}
spec:
  clusterName: phoenix
  bootstrap: {dataSecretName: none}
  infrastructureRef: {apiGroup: infrastructure.cluster.x-k8s.io, kind: LabMachine, name: none}`)
	f.sh(t, "kubectl delete k0smcp phoenix --cascade=foreground --timeout=2m")
	f.submit(t, "apply", framework.Patch(controlPlane, `{metadata: {name: renamed}}`),
		framework.Patch("Cluster", `{spec: {controlPlaneRef: {name: renamed}}}`))
	f.verify(t, "renamed")
	f.submit(t, "apply")
	f.sh(t, "kubectl delete k0smcp/renamed machine/worker --cascade=foreground --timeout=2m")
}

// restoreNamespace follows the disaster recovery guide.
func (f *recoveryFixture) restoreNamespace(t *testing.T) {
	guide := func(heading string) string {
		return page.Commands(t, filepath.Join("..", "..", "..", "docs", "disaster-recovery.md"), heading)
	}
	volume := f.sh(t, "kubectl get pvc data-phoenix-etcd-0 -o jsonpath={.spec.volumeName}")
	defer lab.Kubectl(t, "patch", "pv", volume, "--patch", `{"spec":{"persistentVolumeReclaimPolicy":"Delete"}}`)
	f.sh(t, guide("Saving a namespace with kubectl"))
	f.sh(t, "kubectl delete k0smcp phoenix --timeout=2m; kubectl delete namespace phoenix --timeout=5m")
	f.sh(t, guide("Restoring a namespace with kubectl"))
}
