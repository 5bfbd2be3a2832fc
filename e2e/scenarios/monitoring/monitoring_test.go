// SPDX-License-Identifier: Apache-2.0

//go:build e2e

// Package monitoring checks the metrics, alerts, runbooks and dashboards with a real Prometheus.
package monitoring

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/k0smotron/k0smotron/e2e/framework"
	"github.com/k0smotron/k0smotron/e2e/lab/command"
	"github.com/k0smotron/k0smotron/e2e/lab/layout"
)

const hostedKind = "K0smotronControlPlane"

var lab *framework.Lab

func TestMain(m *testing.M) {
	os.Exit(framework.Run(m, &lab, "bootstrap", "controlplane-incluster", "controlplane-machines"))
}

// unexpected excludes the alert that is correct for three etcd members on the only node of the lab.
const unexpected = `alertname!="K0smotronEtcdMajorityOnOneNode"`

// Each step breaks the cluster, waits for the alert and follows its runbook. The worker's join is blocked from the start.
func TestHosted(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	p := startPrometheus(t)
	createClaim(t, "monitored-first")
	cluster := lab.Create(t, "monitored", framework.Patch(hostedKind,
		`{spec: {monitoring: {enabled: true}, storage: {etcd: {replicas: 3}}, backup: {claimName: monitored-first}}}`),
		framework.Patch("K0sWorkerConfigTemplate", `{spec: {template: {spec: {preK0sCommands: [ls /run/allow-join]}}}}`))
	cluster.Step(t, "Components", func(t *testing.T, c framework.Cluster) {
		p.waitFor(t, of(c, "k0smotron_controlplane_etcd_healthy_members")+" == 3", 1)
		p.waitFor(t, of(c, "ALERTS", `alertname="K0smotronEtcdMajorityOnOneNode"`, `shortened=""`), 1)
		p.checkComponents(t, c, "etcd", "etcd", "etcd")
		c.BackUp(t)
	})
	cluster.Step(t, "BlockedJoin", p.blockedJoin)
	cluster.Step(t, "HealthyRollout", p.healthyRollout)
	cluster.Step(t, "BrokenBackup", func(step *testing.T, c framework.Cluster) {
		patch(step, c, `{backup: {claimName: monitored-second}}`)
		p.waitFor(step, firing(c, "BackupFailing"), 1)
		createClaim(t, "monitored-second") // It must outlive this step.
		c.BackUp(step)
	})
	cluster.Step(t, "StoppedEtcd", p.stoppedEtcd)
	cluster.Step(
		t,
		"AlertsClear",
		func(t *testing.T, c framework.Cluster) { p.waitFor(t, of(c, "ALERTS", unexpected), 0) },
	)
	cluster.Step(t, "Dashboards", p.dashboards)
	cluster.Step(t, "Hibernation", p.hibernation)
	cluster.Step(t, "Deletion", func(t *testing.T, c framework.Cluster) {
		c.Delete(t)
		p.waitFor(t, "count by (job) ("+of(c, "")+")", 0)
	})
}

func TestKine(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	p := startPrometheus(t)
	create(t, &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: framework.Namespace, Name: "scraped-kine-source"},
		StringData: map[string]string{"K0SMOTRON_KINE_DATASOURCE_URL": lab.StartMariaDB(t).Source},
	})
	cluster := lab.Create(t, "scraped-kine", framework.Remove("MachineDeployment"), framework.Patch(
		hostedKind,
		`{spec: {monitoring: {enabled: true}, storage: {type: kine, etcd: null, kine: {dataSourceSecretName: scraped-kine-source}}}}`,
	))
	p.checkComponents(t, cluster, "kine")
	p.waitFor(t, "count("+of(cluster, "kine_sql_total")+")", 1)
}

// NetworkPolicies do not apply to the node, where Prometheus runs, so this test also connects from another pod.
func TestEnableWithNetworkPolicies(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	p := startPrometheus(t)
	cluster := lab.Create(t, "scraped-later", framework.Remove("MachineDeployment"))
	p.waitFor(t, of(cluster, "k0smotron_controlplane_condition", `type="Available"`, `status="True"`), 1)
	patch(t, cluster, `{monitoring: {enabled: true}}`)
	p.checkComponents(t, cluster, "etcd")

	lab.EnforceNetworkPolicies(t)
	other := lab.PodNetwork(t, "capi-system", "control-plane=controller-manager")
	etcd := lab.PodNetwork(t, framework.Namespace, "k0smotron.io/role=etcd,cluster.x-k8s.io/cluster-name="+cluster.Name)
	require.Eventually(t, func() bool { return other.Dial(t.Context(), etcd.IP+":2381") != nil }, timeout, 2*time.Second,
		"the unauthenticated metrics port of etcd must be blocked")
	for _, target := range p.waitFor(t, of(cluster, "up"), 5) {
		assert.NoError(t, other.Dial(t.Context(), string(target.Metric["instance"])), target.Metric["component"])
	}
}

func TestMachines(t *testing.T) {
	framework.SkipIfCoreOnly(t)
	lab.RequireRealK0s(t)
	p := startPrometheus(t)
	cluster := lab.CreateOnMachines(t, "scraped-machines", framework.Remove("MachineDeployment"),
		framework.Patch("K0sControlPlane", `{spec: {replicas: 1}}`))
	p.waitFor(t, of(cluster, "k0smotron_controlplane_condition", `type="Available"`, `status="True"`), 1)
	p.waitFor(t, of(cluster, "k0smotron_controlplane_etcd_healthy_members")+" == 1", 1)
	p.waitFor(t, of(cluster, "k0smotron_bootstrap_machines", `state="Joined"`)+" == 1", 1)
	assert.Empty(t, p.since(t, p.started, of(cluster, "ALERTS", unexpected, `alertstate="firing"`)))
}

// of returns a selector for the series of a cluster.
func of(cluster framework.Cluster, metric string, matchers ...string) string {
	return fmt.Sprintf(
		"%s{namespace=%q,cluster_name=%q,%s}",
		metric,
		framework.Namespace,
		cluster.Name,
		strings.Join(matchers, ","),
	)
}

func firing(cluster framework.Cluster, alert string) string {
	return of(cluster, "ALERTS", `alertname="K0smotron`+alert+`"`, `alertstate="firing"`, `shortened="true"`)
}

func patch(t *testing.T, cluster framework.Cluster, spec string) {
	lab.Kubectl(t, "patch", hostedKind, cluster.Name, "--type=merge", "--patch", "spec: "+spec)
}

func createClaim(t *testing.T, name string) {
	claim := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Namespace: framework.Namespace, Name: name}}
	claim.Spec.AccessModes = []corev1.PersistentVolumeAccessMode{corev1.ReadWriteOnce}
	claim.Spec.Resources.Requests = corev1.ResourceList{corev1.ResourceStorage: resource.MustParse("1Gi")}
	create(t, claim)
}

// checkComponents verifies that Prometheus scrapes every component, and that a client without the certificate cannot.
func (p prometheus) checkComponents(t *testing.T, cluster framework.Cluster, datastore ...string) {
	want := append([]string{"kube-apiserver", "kube-controller-manager", "kube-scheduler", "konnectivity"}, datastore...)
	var got []string
	for _, target := range p.waitFor(t, of(cluster, "scrape_samples_scraped")+" > 0 and up == 1", len(want)) {
		got = append(got, string(target.Metric["component"]))
		args := command.InNetns(layout.MgmtNetns, "curl", "--silent", "--insecure", "--include", "--noproxy", "*",
			"https://"+string(target.Metric["instance"])+"/metrics")
		response, err := command.Output(t.Context(), args[0], args[1:]...)
		require.NoError(t, err)
		assert.Contains(t, response, "401 Unauthorized")
	}
	assert.ElementsMatch(t, want, got)
}

func (p prometheus) blockedJoin(t *testing.T, cluster framework.Cluster) {
	p.waitFor(t, firing(cluster, "MachinesNotJoining"), 1)
	machine := cluster.Machine(t)
	cluster.WaitForMessage(
		t,
		framework.Condition{Kind: "Machine", Name: machine, Type: "BootstrapConfigReady", Status: "False"},
		"/run/allow-join",
		timeout,
	)
	_, err := lab.Exec(t, machine, "touch", "/run/allow-join")
	require.NoError(t, err)
	p.waitFor(t, of(cluster, "k0smotron_bootstrap_machines", `state="Joined"`)+" == 1", 1)
	p.waitFor(t, of(cluster, "ALERTS", unexpected), 0)
}

// healthyRollout also checks the shortened rules, because a rollout ends before any shipped rule could fire.
func (p prometheus) healthyRollout(t *testing.T, cluster framework.Cluster) {
	start := time.Now()
	patch(t, cluster, `{resources: {requests: {cpu: 51m}}}`)
	rollingOut := framework.Condition{Kind: hostedKind, Name: cluster.Name, Type: "RollingOut"}
	cluster.WaitForCondition(t, rollingOut.With("True"), timeout)
	cluster.WaitForCondition(t, rollingOut.With("False"), timeout)
	time.Sleep(50 * time.Second) // One scrape interval and the shortened duration.
	t.Logf("pending alerts: %d", len(p.since(t, start, of(cluster, "ALERTS", unexpected))))
	assert.Empty(t, p.since(t, start, of(cluster, "ALERTS", unexpected, `alertstate="firing"`)))
}

func (p prometheus) stoppedEtcd(t *testing.T, cluster framework.Cluster) {
	pods := strings.Fields(lab.Kubectl(t, "get", "pods", "-o=jsonpath={.items[*].metadata.name}",
		"-l", "k0smotron.io/role=etcd,cluster.x-k8s.io/cluster-name="+cluster.Name))
	require.Len(t, pods, 3)
	suspendEtcd(t, pods[0])
	p.waitFor(t, firing(cluster, "EtcdNoFaultTolerance"), 1)
	suspendEtcd(t, pods[1])
	// The failover from the first member can already fire the shortened rule. The shipped rule is pending only while the
	// cause applies, so require that too, after quorum has been lost for the shortened duration.
	p.waitFor(t, of(cluster, "k0smotron_controlplane_etcd_healthy_members")+" < 2", 1)
	time.Sleep(30 * time.Second)
	p.waitFor(
		t,
		firing(cluster, "ControlPlaneUnavailable")+` and ignoring (alertstate, shortened) ALERTS{shortened=""}`,
		1,
	)
	lab.Kubectl(t, "delete", "pod", pods[0], pods[1], "--wait=false")
}

// suspendEtcd makes the member in a pod hang. Its liveness probe tolerates that for three minutes.
func suspendEtcd(t *testing.T, pod string) {
	processes, err := filepath.Glob("/proc/[0-9]*")
	require.NoError(t, err)
	for _, process := range processes {
		arguments, _ := os.ReadFile(process + "/cmdline")
		if !bytes.HasPrefix(arguments, []byte("etcd\x00")) {
			continue
		}
		if hostname, _ := os.ReadFile(process + "/root/etc/hostname"); strings.TrimSpace(string(hostname)) == pod {
			pid, err := strconv.Atoi(filepath.Base(process))
			require.NoError(t, err)
			require.NoError(t, syscall.Kill(pid, syscall.SIGSTOP))
			return
		}
	}
	require.Fail(t, "no etcd process in pod "+pod)
}

// dashboards runs every query over the duration of the test, which includes alerts, a rollout and a join.
func (p prometheus) dashboards(t *testing.T, cluster framework.Cluster) {
	variables := strings.NewReplacer(
		"$namespace",
		framework.Namespace,
		"$cluster_name",
		cluster.Name,
		"$__rate_interval",
		"80s",
	)
	labelValues := regexp.MustCompile(`^label_values\((.+), (\w+)\)$`)
	for _, name := range []string{"dashboard-fleet.json", "dashboard-cluster.json"} {
		var dashboard struct {
			Panels     []struct{ Targets []struct{ Expr string } }
			Templating struct {
				List []struct{ Type, Query string }
			}
		}
		require.NoError(t, json.Unmarshal([]byte(variables.Replace(string(shipped(t, name)))), &dashboard))
		var queries []string
		for _, panel := range dashboard.Panels {
			for _, target := range panel.Targets {
				queries = append(queries, "("+target.Expr+") < Inf") // NaN does not count as data.
			}
		}
		require.NotEmpty(t, queries)
		for _, variable := range dashboard.Templating.List {
			if variable.Type == "query" {
				queries = append(queries, labelValues.ReplaceAllString(variable.Query, `$1 unless on ($2) vector(1)`))
			}
		}
		for _, query := range queries {
			assert.NotEmpty(t, p.since(t, p.started, query), query)
		}
		t.Logf("%s: checked %d queries", name, len(queries))
	}
}

func (p prometheus) hibernation(t *testing.T, cluster framework.Cluster) {
	start := time.Now()
	patch(t, cluster, `{replicas: 0}`)
	p.waitFor(t, of(cluster, "k0smotron_controlplane_condition", `type="Available"`, `status="False"`), 1)
	time.Sleep(15 * time.Second) // Several rule evaluations.
	assert.Empty(t, p.since(t, start, of(cluster, "ALERTS", unexpected)), "no alert may be pending")
}
