// SPDX-License-Identifier: Apache-2.0

package monitoring_test

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/k0smotron/k0smotron/e2e/monitoring"
)

// alertCase is a promtool test, which is evaluated at minute 180.
type alertCase struct {
	// series maps metrics of one cluster to their values per minute. A single number is constant.
	series series
	// firing lists the expected severities.
	firing string
	// job restricts the case to one manager.
	job string
}

type series = map[string]string

const (
	prefix       = "k0smotron_controlplane_"
	leader       = "k0smotron_manager_leader_info"
	unavailable  = prefix + `condition{type="Available",status="False"}`
	notBackedUp  = prefix + `condition{type="BackedUp",status="False"}`
	provisioning = prefix + "provisioning_start_timestamp_seconds"
	rollout      = prefix + "rollout_start_timestamp_seconds"
	expiry       = prefix + "certificates_expiry_timestamp_seconds"
	failed       = `k0smotron_bootstrap_machines{state="Failed"}`
	waiting      = "k0smotron_bootstrap_oldest_waiting_machine_timestamp_seconds"

	day = 24 * 60
)

// inMinutes returns a timestamp relative to the evaluation.
func inMinutes(minutes int) string { return strconv.Itoa((180 + minutes) * 60) }

func members(healthy, voting, replicas string) series {
	return series{
		prefix + "etcd_healthy_members": healthy, prefix + "etcd_members": voting, prefix + "desired_replicas": replicas,
	}
}

func database(percent string) series {
	return series{prefix + "etcd_database_used_bytes": percent, prefix + "etcd_database_quota_bytes": "100"}
}

func majority(reason string) map[string]alertCase {
	const condition = prefix + `condition{type="EtcdClusterHealthy",status="True",reason=%q}`
	return map[string]alertCase{
		"Lasting":  {series: series{fmt.Sprintf(condition, reason): "1"}, firing: "warning"},
		"Draining": {series: series{fmt.Sprintf(condition, reason): "_x160 1+0x20"}},
		"Spread":   {series: series{fmt.Sprintf(condition, "Healthy"): "1"}},
	}
}

var alertCases = map[string]map[string]alertCase{
	"K0smotronManagerDown": {
		"Stopped": {series: series{leader: "1+0x170 stale"}, firing: "critical"},
		"ShardDown": {
			series: series{leader: "1", "k0smotron_manager_shards": "2"},
			firing: "critical",
			job:    monitoring.Hosted,
		},
		"AllShards":    {series: series{leader: "1", leader + `{pod="b"}`: "1", "k0smotron_manager_shards": "2"}},
		"NeverScraped": {firing: "critical"},
		"Running":      {series: series{leader: "1"}},
		"Restarting":   {series: series{leader: "1+0x177 stale"}},
	},
	"K0smotronControlPlaneUnavailable": {
		"Down":   {series: series{unavailable: "_x174 1+0x6", prefix + `state{state="Active"}`: "1"}, firing: "critical"},
		"Pruned": {series: series{prefix + `condition{type="Available",status="Unknown"}`: "1"}, firing: "critical"},
		"NeverStarted": {
			series: series{unavailable: "1", provisioning: inMinutes(-40), prefix + `state{state="Provisioning"}`: "1"},
			firing: "critical",
		},
		"LeaderChanged": {series: series{
			unavailable: "1+0x177 stale", prefix + `condition{type="Available",status="False",pod="new"}`: "_x179 1 1",
		}, firing: "critical"},
		"Available": {series: series{prefix + `condition{type="Available",status="True"}`: "1", notBackedUp: "1"}},
		"Brief":     {series: series{unavailable: "_x177 1+0x3"}},
		"Recovered": {series: series{unavailable: "1+0x175 stale"}},
		"New":       {series: series{unavailable: "_x160 1+0x20", provisioning: inMinutes(-20)}},
	},
	"K0smotronEtcdNoFaultTolerance": {
		"TwoOfThree":    {series: members("2", "3", "3"), firing: "warning"},
		"TwoOfTwo":      {series: members("2", "2", "3"), firing: "warning"},
		"ThreeOfFour":   {series: members("3", "4", "3"), firing: "warning"},
		"ThreeOfFive":   {series: members("3", "5", "5"), firing: "warning"},
		"OneK0sPod":     {series: members("2", "3", "1"), firing: "warning", job: monitoring.Hosted},
		"Healthy":       {series: members("3", "3", "3")},
		"FourOfFive":    {series: members("4", "5", "5")},
		"SingleMember":  {series: members("1", "1", "1")},
		"MemberRestart": {series: members("3+0x170 2+0x10", "3", "3")},
		"SingleRollout": {series: members("2", "2", "1"), job: monitoring.Machines},
	},
	"K0smotronEtcdMajorityOnOneNode": majority("MajorityOnOneNode"),
	"K0smotronEtcdMajorityInOneZone": majority("MajorityInOneZone"),
	"K0smotronDatabaseNearlyFull": {
		"Full":    {series: database("96"), firing: "warning critical"},
		"Filling": {series: database("81"), firing: "warning"},
		"Below":   {series: database("79")},
	},
	"K0smotronCertificateExpiring": {
		"Expired": {series: series{expiry: inMinutes(-60)}, firing: "warning critical"},
		"Days":    {series: series{expiry: inMinutes(6 * day)}, firing: "warning critical"},
		"Weeks":   {series: series{expiry: inMinutes(29 * day)}, firing: "warning"},
		"Valid":   {series: series{expiry: inMinutes(31 * day)}},
	},
	"K0smotronBackupFailing": {
		"Failed":        {series: series{notBackedUp: "1"}, firing: "warning"},
		"Unchecked":     {series: series{prefix + `condition{type="BackedUp",status="Unknown"}`: "1"}, firing: "warning"},
		"Verified":      {series: series{prefix + `condition{type="BackedUp",status="True"}`: "1"}},
		"Retrying":      {series: series{notBackedUp: "_x160 1+0x20"}},
		"NotConfigured": {series: series{unavailable: "1"}},
	},
	"K0smotronRolloutStuck": {
		"Hours":        {series: series{rollout: inMinutes(-130)}, firing: "warning"},
		"SlowPods":     {series: series{rollout: inMinutes(-40)}, firing: "warning", job: monitoring.Hosted},
		"SlowMachines": {series: series{rollout: inMinutes(-110)}, job: monitoring.Machines},
		"Progressing":  {series: series{rollout: inMinutes(-25)}},
	},
	"K0smotronMachinesNotJoining": {
		"Failed":   {series: series{failed: "2"}, firing: "warning"},
		"TimedOut": {series: series{`k0smotron_bootstrap_machines{state="TimedOut"}`: "1", failed: "0"}, firing: "warning"},
		"NoData":   {series: series{waiting: inMinutes(-45)}, firing: "warning"},
		"Joining": {
			series: series{`k0smotron_bootstrap_machines{state="Joining"}`: "3", failed: "0", waiting: inMinutes(-20)},
		},
		"Retrying": {series: series{failed: "0+0x174 1+0x5"}},
	},
}

// The rules of all providers are loaded together, so an alert that matches another provider's series fails the test.
func TestAlerts_FireOnlyWhenExpected(t *testing.T) {
	t.Parallel()
	for _, job := range monitoring.Managers() {
		byName := map[string][]monitoring.Rule{}
		for _, rule := range monitoring.Rules(job).Groups[0].Rules {
			byName[rule.Alert] = append(byName[rule.Alert], rule)
		}
		for name, rules := range byName {
			t.Run(job+"/"+name, func(t *testing.T) {
				t.Parallel()
				promtool(t, map[string]any{
					"rules.yaml": rulesNamed(name),
					"test.yaml":  map[string]any{"rule_files": []string{"rules.yaml"}, "tests": testsFor(t, job, rules)},
				}, "test", "rules", "test.yaml")
			})
		}
	}
}

func TestConfig_IsValid(t *testing.T) {
	t.Parallel()
	config := monitoring.Config()
	for _, job := range config["scrape_configs"].([]any) {
		delete(job.(map[string]any), "kubernetes_sd_configs") // Debian builds promtool without Kubernetes discovery.
	}
	promtool(t, map[string]any{"config.yaml": config}, "check", "config", "--syntax-only", "config.yaml")
}

func rulesNamed(name string) (file monitoring.RuleFile) {
	for _, job := range monitoring.Managers() {
		group := monitoring.Rules(job).Groups[0]
		group.Rules = slices.DeleteFunc(group.Rules, func(r monitoring.Rule) bool { return r.Alert != name })
		file.Groups = append(file.Groups, group)
	}
	return file
}

// testsFor returns the tests of one alert. It repeats each firing case for a paused and for a hibernated cluster.
func testsFor(t *testing.T, job string, rules []monitoring.Rule) (tests []any) {
	t.Helper()
	var outcomes []string
	for name, tc := range alertCases[rules[0].Alert] {
		if tc.job != "" && tc.job != job {
			continue
		}
		outcomes = append(outcomes, strings.Split(tc.firing, " ")...)
		tests = append(tests, tc.test(name, job, rules))
		if tc.firing == "" || rules[0].Alert == "K0smotronManagerDown" {
			continue
		}
		for _, state := range []string{"Paused", "Hibernated"} {
			stopped := alertCase{series: maps.Clone(tc.series)}
			stopped.series[prefix+`state{state="`+state+`"}`] = "1"
			tests = append(tests, stopped.test(name+state, job, rules))
		}
	}
	for _, rule := range rules {
		assert.Subset(t, outcomes, []string{"", rule.Labels["severity"]}, "every rule needs cases that fire and do not fire")
	}
	t.Logf("%d cases", len(tests))
	return tests
}

func (tc alertCase) test(name, job string, rules []monitoring.Rule) map[string]any {
	var input, expected []any
	add := func(from, cluster, metric, values string) {
		if !strings.Contains(values, "x") {
			values += "+0x180"
		}
		metric, labels, _ := strings.Cut(strings.TrimSuffix(metric, "}"), "{")
		input = append(input, map[string]string{
			"series": fmt.Sprintf(
				`%s{job=%q,namespace="zoo",cluster_name=%q,%s}`,
				metric,
				from,
				cluster,
				labels,
			),
			"values": values,
		})
	}
	for metric, values := range tc.series {
		add(job, "tiger", metric, values)
	}
	add(job, "neighbor", prefix+`state{state="Paused"}`, "1")
	for _, other := range monitoring.Managers() {
		if other != job {
			add(other, "neighbor", leader, "1")
		}
	}
	expand := strings.NewReplacer(
		"{{ $labels.namespace }}/{{ $labels.cluster_name }}",
		"zoo/tiger",
		"{{ $labels.job }}",
		job,
	)
	for _, rule := range rules {
		labels := map[string]string{"namespace": "zoo", "cluster_name": "tiger"}
		if rule.Alert == "K0smotronManagerDown" {
			labels = map[string]string{"job": job}
		}
		if labels["severity"] = rule.Labels["severity"]; strings.Contains(tc.firing, labels["severity"]) {
			annotations := maps.Clone(rule.Annotations)
			annotations["summary"] = expand.Replace(annotations["summary"])
			expected = append(expected, map[string]any{"exp_labels": labels, "exp_annotations": annotations})
		}
	}
	return map[string]any{"name": name, "interval": "1m", "input_series": input, "alert_rule_test": []any{
		map[string]any{"alertname": rules[0].Alert, "eval_time": "180m", "exp_alerts": expected},
	}}
}

// promtool runs promtool in a directory with the given YAML files.
func promtool(t *testing.T, files map[string]any, args ...string) {
	t.Helper()
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("promtool is not installed; install Prometheus 2.42 or later to test the alerts")
	}
	cmd := exec.CommandContext(t.Context(), "promtool", args...)
	cmd.Dir = t.TempDir()
	for name, content := range files {
		require.NoError(t, os.WriteFile(filepath.Join(cmd.Dir, name), toYAML(t, content), 0o600))
	}
	output, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", output)
}
