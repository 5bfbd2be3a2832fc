// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package machines

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/shared/testenv/k0scluster"
	"github.com/k0smotron/k0smotron/shared/testenv/k0ssamples"
)

const (
	// checkTimeout is how long a periodic check may take to report a failure or a recovery.
	checkTimeout  = 4 * time.Minute
	memberListCRD = "etcdmembers.etcd.k0sproject.io"
)

// Settings take effect on a dual-stack cluster with one controller, and failures that leave the API running are reported.
func TestSettingsAndHealth(t *testing.T) {
	runInParallel(t, 10*time.Minute)
	cluster := lab.CreateOnMachines(t, "plover", withoutNode(),
		framework.Patch("MachineDeployment", `{spec: {replicas: 0}}`),
		framework.Patch("Cluster", `{spec: {clusterNetwork: {pods: {cidrBlocks: [10.244.0.0/16, "fd5c:44::/56"]},
			services: {cidrBlocks: [10.96.0.0/12, "fd5c:45::/112"]}}}}`))
	cluster.WaitForStable(t, 1, creationTimeout)
	cluster.Step(t, "LargeIPv6Network", largeIPv6Network)
	cluster.Step(t, "NodeCredentials", nodeCredentials)
	cluster.Step(t, "MemberListRequest", memberListRequest)
	cluster.Step(t, "ClusterWideSettings", clusterWideSettings)
	cluster.Step(t, "CrashLoop", crashLoop)
	cluster.Step(t, "RestartWithWebhookDown", restartWithWebhookDown)
}

func controlPlaneCondition(cluster framework.Cluster, conditionType, status string) framework.Condition {
	return framework.Condition{Kind: "K0sControlPlane", Name: cluster.Name, Type: conditionType, Status: status}
}

// waitForOutput runs a shell command on the controller until its output contains want.
func waitForOutput(t *testing.T, cluster framework.Cluster, script, want string) {
	t.Helper()
	framework.Eventually(t, checkTimeout, func() error {
		output, err := lab.Exec(t, cluster.ControllerNames(t)[0], "sh", "-c", script+" 2>&1 || :")
		if err == nil && !strings.Contains(output, want) {
			return fmt.Errorf("%s printed %q instead of %q", script, output, want)
		}
		return err
	})
}

func setK0sSection(t *testing.T, cluster framework.Cluster, section string, value any) {
	t.Helper()
	document, err := yaml.YAMLToJSON(k0ssamples.Document(t, section, value))
	require.NoError(t, err)
	cluster.PatchControlPlane(t, `{"spec":{"k0sConfigSpec":{"k0s":`+string(document)+`}}}`)
}

func largeIPv6Network(t *testing.T, cluster framework.Cluster) {
	waitForOutput(
		t,
		cluster,
		`echo '{"apiVersion":"v1","kind":"Node","metadata":{"name":"a"}}' | k0s kubectl apply -f -`,
		"node/a",
	)
	waitForOutput(t, cluster, "k0s kubectl get node a -o jsonpath={.spec.podCIDRs}", "fd5c:44::/64")
	waitForOutput(t, cluster, "k0s kubectl delete node a", "deleted")
}

func nodeCredentials(t *testing.T, cluster framework.Cluster) {
	lease := cluster.EtcdMembers(t)[0].GetLabels()["k0s.k0sproject.io/controller-lease"]
	waitForOutput(t, cluster, "k0s kubectl --as-group=system:nodes --as=system:node:"+lease+
		" -n kube-node-lease delete --dry-run=server lease "+lease, "may not write the Lease")
}

func memberListObject(t *testing.T, cluster framework.Cluster) *unstructured.Unstructured {
	t.Helper()
	object := k0scluster.Empty(k0scluster.CRDKind, memberListCRD)
	require.NoError(t, cluster.Workload(t).Get(t.Context(), client.ObjectKeyFromObject(object), object))
	return object
}

func memberListRequest(t *testing.T, cluster framework.Cluster) {
	waitForOutput(
		t,
		cluster,
		"k0s kubectl annotate crd "+memberListCRD+" k0smotron-requested=2020-01-01T00:00:00Z",
		"annotated",
	)
	waitForOutput(
		t,
		cluster,
		"k0s kubectl get crd "+memberListCRD+" -o jsonpath={.metadata.annotations.k0smotron-alive}",
		":2380",
	)
	assert.Contains(
		t,
		memberListObject(t, cluster).GetAnnotations()["k0smotron-members"],
		`"`+cluster.ControllerNames(t)[0]+`"`,
	)
}

// k0s's CRD accepts every valid sample. A setting is applied, restored after an edit in the cluster, and removed.
func clusterWideSettings(t *testing.T, cluster framework.Cluster) {
	workload := cluster.Workload(t)
	for name, section := range k0ssamples.Sections(t) {
		for _, value := range section.Valid {
			object := k0scluster.Empty(k0scluster.ClusterConfigKind, "k0s")
			object.SetNamespace("kube-system")
			object.Object["spec"] = map[string]any{name: value}
			config := client.ApplyConfigurationFromUnstructured(object)
			assert.NoError(
				t,
				workload.Apply(t.Context(), config, client.DryRunAll, client.ForceOwnership, client.FieldOwner("e2e")),
			)
		}
	}
	const flags = `echo "[$(cat /proc/[0-9]*/cmdline 2>/dev/null | tr '\0' '\n' | grep '^--kube-api-qps=6')]"`
	for _, flag := range []string{"--kube-api-qps=61", "--kube-api-qps=62"} {
		setK0sSection(t, cluster, "scheduler", map[string]any{"rawArgs": []string{flag}})
		waitForOutput(t, cluster, flags, flag)
	}
	const config = " -n kube-system clusterconfig k0s "
	waitForOutput(t, cluster, "k0s kubectl patch"+config+`--type=merge -p '{"spec":{"scheduler":null}}'`, "patched")
	waitForOutput(t, cluster, "k0s kubectl get"+config+"-o jsonpath={.spec.scheduler}", "qps=62")
	setK0sSection(t, cluster, "scheduler", nil)
	waitForOutput(t, cluster, flags, "[]")
	cluster.WaitForCondition(t, controlPlaneCondition(cluster, "ConfigurationApplied", "True"), checkTimeout)
}

// With a missing CA file, the controller manager acquires its lease and then exits.
func crashLoop(t *testing.T, cluster framework.Cluster) {
	unavailable := controlPlaneCondition(cluster, "Available", "False")
	setK0sSection(t, cluster, "controllerManager", map[string]any{"extraArgs": map[string]any{"root-ca-file": "/nowhere"}})
	cluster.WaitForMessage(t, unavailable, "kube-controller-manager keeps exiting", checkTimeout)
	for range 10 {
		time.Sleep(3 * time.Second)
		require.NoError(t, cluster.CheckCondition(t, unavailable))
	}
	setK0sSection(t, cluster, "controllerManager", nil)
	cluster.WaitForCondition(t, unavailable.With("True"), checkTimeout)
}

func restartWithWebhookDown(t *testing.T, cluster framework.Cluster) {
	webhook := &unstructured.Unstructured{}
	require.NoError(t, yaml.Unmarshal([]byte(`
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: rules}
webhooks:
- name: rules.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  clientConfig: {service: {namespace: rules, name: missing}}
  rules: [{apiGroups: ["*"], apiVersions: ["*"], operations: [CREATE], resources: ["*"], scope: Namespaced}]
`), webhook))
	require.NoError(t, cluster.Workload(t).Create(t.Context(), webhook))
	const holder = "k0s kubectl -n kube-system get lease kube-controller-manager -o jsonpath={.spec.holderIdentity}"
	before, err := lab.Exec(t, cluster.ControllerNames(t)[0], "sh", "-c", holder+" && systemctl restart k0scontroller")
	require.NoError(t, err)
	waitForOutput(t, cluster, holder+" | grep -cvF "+strings.TrimSpace(before), "1")
	cluster.WaitForCondition(t, controlPlaneCondition(cluster, "Available", "True"), checkTimeout)
}
