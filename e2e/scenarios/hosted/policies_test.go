// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
)

const (
	policyNamespace = "policies"
	policyFiles     = "controlplane-incluster/internal/controller/testdata/policies"
	enforceLabel    = "pod-security.kubernetes.io/enforce="

	tenantManifests = `{apiVersion: v1, kind: ResourceQuota, metadata: {name: tenant},
  spec: {hard: {requests.cpu: "4", requests.memory: 16Gi, limits.cpu: "32", limits.memory: 32Gi}}}
---
{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: deny}, spec: {policyTypes: [Ingress, Egress]}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: snapshots},
  spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
`
	// tenantCluster continues the spec of the guide's example.
	tenantCluster = `  version: %s
  service: {type: LoadBalancer}
  backup: {claimName: snapshots}
  controlPlaneFlags: [--disable-components=metrics-server]
  %s
apiVersion: controlplane.cluster.x-k8s.io/v1beta2
kind: K0smotronControlPlane
metadata: {name: example}
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: Cluster
metadata: {name: example}
spec:
  controlPlaneRef: {apiGroup: controlplane.cluster.x-k8s.io, kind: K0smotronControlPlane, name: example}
`
)

// TestPolicies follows the guide for restricted clusters in a namespace with many policies and mutations at once.
func TestPolicies(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	guide, err := os.ReadFile(filepath.Join(lab.Paths.Repo, "docs", "restricted-clusters.md"))
	require.NoError(t, err)
	examples := strings.Split(string(guide), "```yaml\n")
	settings, _, _ := strings.Cut(examples[1], "```")
	network, _, _ := strings.Cut(examples[2], "```")
	n := newPolicyFixture(t)
	n.apply(tenantManifests + "---\n" + network)
	n.apply(settings + fmt.Sprintf(tenantCluster, lab.K0s().Version, ""))

	n.waitFor("k0smcp/example", conditionField("Available", "message"), `violates PodSecurity "restricted`)
	n.kubectl("label", "namespace", policyNamespace, "--overwrite", enforceLabel+"baseline")
	n.waitForVersion(lab.K0s().Version)
	assert.NotContains(t, n.kubectl("get", "pods", "--output=jsonpath={.items[*].spec.containers[*].image}"), "k0s:v")
	n.workload("create", "configmap", "ledger")

	next, _ := lab.UpgradeTarget(t)
	n.kubectl("patch", "k0smcp/example", "--type=merge", "--patch",
		`{"spec":{"version":"`+next+`","storage":{"etcd":{"resources":{"limits":{"cpu":"2"}}}}}}`)
	n.waitFor("pod/example-etcd-0", `{.spec.containers[?(@.name=="etcd")].resources.limits.cpu}`, "2")
	n.waitForVersion(next)
	n.apply(`{apiVersion: controlplane.cluster.x-k8s.io/v1beta2, kind: K0smotronBackup, metadata: {name: first},
  spec: {clusterName: example}}`)
	generations := []string{"get", "deployment,statefulset", "--output=jsonpath={.items[*].metadata.generation}"}
	before := n.kubectl(generations...)
	n.waitFor("k0smb/first", conditionField("Verified", "status"), "True")
	assert.Equal(t, before, n.kubectl(generations...), "mutated workloads must not keep changing")

	snapshot := n.kubectl("get", "k0smb/first", "--output=jsonpath={.status.snapshot.name}")
	n.deleteCluster()
	n.apply(settings + fmt.Sprintf(tenantCluster, next, "restoreFrom: {claimName: snapshots, snapshot: "+snapshot+"}"))
	n.waitForVersion(next)
	n.workload("get", "configmap", "ledger")
}

// policyFixture operates the Cluster in policyNamespace.
type policyFixture struct{ t *testing.T }

func newPolicyFixture(t *testing.T) policyFixture {
	n, files := policyFixture{t}, "--filename="+filepath.Join(lab.Paths.Repo, policyFiles)
	n.kubectl("create", "namespace", policyNamespace)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(n.kubectl("get", "pods,events"), n.kubectl("get", "k0smcp", "--output=jsonpath={..conditions}"))
		}
		n.deleteCluster()
		n.kubectl("delete", "--ignore-not-found", files)
		n.kubectl("delete", "namespace", policyNamespace, "--timeout=3m")
	})
	n.kubectl("apply", files)
	n.kubectl(
		"label",
		"namespace",
		policyNamespace,
		enforceLabel+"restricted",
		"requirements=",
		"mutations=",
		"templates=",
		"digests=",
		"messages=",
		"probes=",
		"resources=",
		"env=",
		"annotations=",
		"tolerations=",
		"sidecars=",
		"ttl=",
		"claims=",
	)
	lab.EnforceNetworkPolicies(t)
	images := func(args ...string) string {
		output, err := command.Output(t.Context(), "ctr",
			append([]string{"--address", lab.Paths.ContainerdSocket(), "--namespace=k8s.io", "images"}, args...)...)
		require.NoError(t, err)
		return output
	}
	for image := range strings.FieldsSeq(images("list", "--quiet")) {
		if strings.HasPrefix(image, "ghcr.io/") || strings.HasPrefix(image, "quay.io/") {
			images("tag", "--force", image,
				"mirror.example.org/"+strings.ReplaceAll(image, ":", "-")+"@sha256:"+strings.Repeat("0", 64))
		}
	}
	return n
}

func (n policyFixture) kubectl(args ...string) string {
	return lab.Kubectl(n.t, append([]string{"--namespace=" + policyNamespace}, args...)...)
}

func (n policyFixture) file(content string) string {
	path := filepath.Join(n.t.TempDir(), "file.yaml")
	require.NoError(n.t, os.WriteFile(path, []byte("---\n"+content), 0o600))
	return path
}

func (n policyFixture) apply(manifests string) { n.kubectl("apply", "--filename="+n.file(manifests)) }

func (n policyFixture) deleteCluster() {
	n.kubectl("delete", "clusters.cluster.x-k8s.io", "--all", "--timeout=3m")
}

func (n policyFixture) workload(args ...string) {
	config, err := base64.StdEncoding.DecodeString(
		n.kubectl("get", "secret/example-kubeconfig", "--output=jsonpath={.data.value}"),
	)
	require.NoError(n.t, err)
	require.NoError(n.t,
		command.Run(n.t.Context(), lab.Paths.Kubernetes("kubectl"), append(args, "--kubeconfig="+n.file(string(config)))...))
}

func conditionField(conditionType, field string) string {
	return `{.status.conditions[?(@.type=="` + conditionType + `")].` + field + "}"
}

func (n policyFixture) waitFor(object, path, text string) {
	took := framework.Eventually(n.t, 8*time.Minute, func() error {
		if value := n.kubectl(
			"get",
			object,
			"--ignore-not-found",
			"--output=jsonpath="+path,
		); !strings.Contains(
			value,
			text,
		) {
			return fmt.Errorf("%s of %s is %q", path, object, value)
		}
		return nil
	})
	n.t.Logf("%s reports %s after %.0f s", object, text, took.Seconds())
}

func (n policyFixture) waitForVersion(version string) {
	n.waitFor("k0smcp/example",
		"{.status.version} "+conditionField("Available", "status")+" "+conditionField("RollingOut", "reason"),
		version+" True NotRollingOut")
}
