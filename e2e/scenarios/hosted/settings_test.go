// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package hosted

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/mgmt"
)

const settingsTimeout = 6 * time.Minute

// TestSettings changes and removes the settings of a running control plane, and checks their effect.
func TestSettings(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	lab.Parallel(t, 6*time.Minute)
	s := settingsFixture{lab.Create(t, "settings", fastStart(), withoutWorkers(),
		withManifests(auditPolicy("None")+"---\n"+bannerAddOn("first")),
		framework.Patch(controlPlane, `{spec: {mounts: [{path: /etc/audit, configMap: {name: settings-audit}}],
			k0sConfig: {spec: {api: {extraArgs: {audit-policy-file: /etc/audit/policy.yaml, audit-log-path: "-"}}}}}}`))}
	s.WaitForCondition(t, s.condition("Available", "True"), settingsTimeout)
	t.Run("Mounts", s.testMounts)
	t.Run("Manifests", s.testManifests)
	t.Run("Patches", s.testPatches)
	t.Run("Networks", s.testNetworks)
}

func auditPolicy(level string) string {
	return `apiVersion: v1
kind: ConfigMap
metadata: {name: settings-audit, namespace: ` + framework.Namespace + `}
data:
  policy.yaml: |
    apiVersion: audit.k8s.io/v1
    kind: Policy
    rules: [{level: ` + level + `, namespaces: [default], resources: [{group: "", resources: [configmaps]}]}]
`
}

func bannerAddOn(text string) string {
	return `apiVersion: v1
kind: ConfigMap
metadata: {name: settings-addons, namespace: ` + framework.Namespace + `}
data:
  banner.yaml: |
    {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "banner", "namespace": "default"},
     "data": {"text": "` + text + `"}}
`
}

type settingsFixture struct{ framework.Cluster }

func (s settingsFixture) condition(conditionType, status string) framework.Condition {
	return framework.Condition{Kind: controlPlane, Name: s.Name, Type: conditionType, Status: status}
}

func (s settingsFixture) set(t *testing.T, fields string) {
	lab.Kubectl(t, "patch", controlPlane, s.Name, "--type=merge", "--patch", "spec: {"+fields+"}")
}

func (s settingsFixture) selector() string {
	return "--selector=k0smotron.io/role=controlplane,cluster.x-k8s.io/cluster-name=" + s.Name
}

func (s settingsFixture) pods(t *testing.T) string {
	return strings.TrimSpace(lab.Kubectl(t, "get", "pods", s.selector(), "--output=name"))
}

// rollOut makes a change and waits until a new pod has replaced the old one.
func (s settingsFixture) rollOut(t *testing.T, change func()) {
	old := s.pods(t)
	change()
	framework.Eventually(t, settingsTimeout, func() error {
		if strings.Contains(s.pods(t), old) {
			return errors.New(old + " has not been replaced")
		}
		return nil
	})
	s.WaitForCondition(t, s.condition("RollingOut", "False"), settingsTimeout)
	s.WaitForCondition(t, s.condition("Available", "True"), settingsTimeout)
}

func (s settingsFixture) testMounts(t *testing.T) {
	serving := s.pods(t)
	lab.Apply(t, auditPolicy("Typo"))
	s.WaitForMessage(t, s.condition("RollingOut", "True"), "Typo", settingsTimeout)
	lab.Kubectl(t, "delete", serving)
	s.waitForBanner(t, "") // Only the previous revision can respond.

	s.rollOut(t, func() { lab.Apply(t, auditPolicy("Metadata")) })
	workload(t, s.Name, "create", "configmap", "audited")
	framework.Eventually(t, time.Minute, func() error {
		if !strings.Contains(lab.Kubectl(t, "logs", s.pods(t), "--container=k0s"), "audited") {
			return errors.New("the request is not in the audit log")
		}
		return nil
	})
}

// waitForBanner waits until the add-on has a text, or does not exist if text is empty.
func (s settingsFixture) waitForBanner(t *testing.T, text string) {
	config := kubeconfig(t, s.Name)
	took := framework.Eventually(t, settingsTimeout, func() error {
		got, err := command.Output(t.Context(), lab.Paths.Kubernetes("kubectl"), "--kubeconfig", config,
			"--request-timeout=10s", "get", "configmap", "banner", "--ignore-not-found", "--output=jsonpath={.data.text}")
		if err == nil && got != text {
			return fmt.Errorf("the banner is %q, not %q", got, text)
		}
		return err
	})
	t.Logf("the banner was %q after %.0f s", text, took.Seconds())
}

func (s settingsFixture) testManifests(t *testing.T) {
	uid := func() string {
		return workload(t, s.Name, "get", "configmap", "banner", "--output=jsonpath={.metadata.uid}")
	}
	serving := s.pods(t)
	s.set(t, "manifests: [{name: addons, configMap: {name: settings-addons}}]")
	s.waitForBanner(t, "first")
	created := uid()
	s.set(t, "manifests: [{name: renamed, configMap: {name: settings-addons}}]")
	lab.Apply(t, bannerAddOn("second"))
	s.waitForBanner(t, "second")
	assert.Equal(t, created, uid(), "renaming an entry must not recreate its objects")
	assert.Equal(t, serving, s.pods(t), "manifests must not restart k0s")

	s.set(t, "replicas: 0, storage: {etcd: {replicas: 1}}")
	lab.Kubectl(t, "wait", "--for=delete", serving, "--timeout=3m")
	s.set(t, "manifests: null")
	s.set(t, "replicas: 2")
	s.waitForBanner(t, "")
	s.set(t, "replicas: 1")
	s.WaitForCondition(t, s.condition("Available", "True"), settingsTimeout)
}

// testPatches uses the names of k0sproject's k0smotron, a proxy that does not exist, and one pod per node on one node.
func (s settingsFixture) testPatches(t *testing.T) {
	add := func(kind, content string) string {
		return fmt.Sprintf(`{"op": "add", "path": "/spec/patches/-", "value": {
			"target": {"kind": %q, "component": "control-plane"}, "patch": {"content": %q}}}`, kind, content)
	}
	if framework.LongRun() { // fastStart has not created the list.
		s.set(t, `patches: [{target: {kind: Service}, patch: {content: "{}"}}]`)
	}
	patch := []string{"--namespace", framework.Namespace, "patch", controlPlane, s.Name, "--type=json", "--patch"}
	_, err := mgmt.Kubectl(
		t.Context(),
		lab.Paths,
		append(patch, "["+add("Service", "spec: {externalIPs: [192.0.2.1]}")+"]")...)
	require.ErrorContains(t, err, "--allow-unsafe-patches")

	lab.Kubectl(t, append(patch[2:], "["+add("StatefulSet", `spec: {template: {spec: {
  containers: [{name: controller, env: [{name: HTTPS_PROXY, value: "http://127.0.0.1:1"}]}],
  affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: kubernetes.io/hostname,
    labelSelector: {matchLabels: {cluster.x-k8s.io/cluster-name: settings, k0smotron.io/role: controlplane}}}]}}}}}`)+"]")...)
	s.WaitForMessage(t, s.condition("RollingOut", "True"), "#one-pod-per-node", settingsTimeout)
	s.rollOut(t, func() {
		strategy := add("Deployment", "spec: {strategy: {rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}}")
		lab.Kubectl(t, append(patch[2:], "["+strategy+"]")...)
	})
	assert.Contains(t, lab.Kubectl(t, "get", s.pods(t), "--output=jsonpath={.spec.containers[0].env}"), "127.0.0.1:1")
}

func (s settingsFixture) testNetworks(t *testing.T) {
	generation := func() string {
		return lab.Kubectl(t, "get", "deployments", s.selector(), "--output=jsonpath={.items[*].metadata.generation}")
	}
	before := generation()
	lab.Kubectl(t, "patch", "cluster", s.Name, "--type=json", "--patch", `[
		{"op": "add", "path": "/spec/clusterNetwork/pods/cidrBlocks/-", "value": "fd00:1::/56"},
		{"op": "add", "path": "/spec/clusterNetwork/services/cidrBlocks/-", "value": "fd00:2::/112"}]`)
	s.WaitForMessage(t, s.condition("ConfigurationApplied", "False"), "spec.clusterNetwork", settingsTimeout)
	assert.Equal(t, before, generation())
}
