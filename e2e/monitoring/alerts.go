// SPDX-License-Identifier: Apache-2.0

// Package monitoring defines the alerts and the scrape configuration of the providers. The charts and the files in
// docs/monitoring are generated from it by make generate.
package monitoring

import (
	"fmt"
	"strings"

	"github.com/k0smotron/k0smotron/shared/docs"
)

// Values of the job label. The jobs of the managers have the names of their charts.
const (
	Bootstrap  = "k0smotron-bootstrap"
	Hosted     = "k0smotron-controlplane-incluster"
	Machines   = "k0smotron-controlplane-machines"
	Components = "k0smotron-components"
)

const critical, warning = "critical", "warning"

// RuleFile is a Prometheus rule file, and the spec of a PrometheusRule.
type RuleFile struct {
	Groups []RuleGroup `json:"groups"`
}

// RuleGroup is a named list of rules.
type RuleGroup struct {
	Name  string `json:"name"`
	Rules []Rule `json:"rules"`
}

// Rule is an alerting rule.
type Rule struct {
	Alert         string            `json:"alert"`
	Expr          string            `json:"expr"`
	For           string            `json:"for"`
	KeepFiringFor string            `json:"keep_firing_for,omitempty"`
	Labels        map[string]string `json:"labels"`
	Annotations   map[string]string `json:"annotations"`
}

// Managers returns the jobs of all managers.
func Managers() []string { return []string{Bootstrap, Hosted, Machines} }

// Rules returns the alerts for one of the [Managers]. They select its job, so each provider can be installed alone.
func Rules(job string) RuleFile {
	down := `absent(k0smotron_manager_leader_info{JOB})`
	if job == Hosted {
		down += ` or count by (job) (k0smotron_manager_leader_info{JOB}) < max by (job) (k0smotron_manager_shards{JOB})`
	}
	rules := []Rule{alert("ManagerDown", critical, "5m", down,
		"A manager of {{ $labels.job }} has no leader that reports metrics, so its other alerts cannot fire.")}
	switch job {
	case Bootstrap:
		rules = append(rules, clusterAlert("MachinesNotJoining", warning, "10m", "has Machines that cannot join.",
			`k0smotron_bootstrap_machines{JOB, state=~"Failed|TimedOut"} > 0`,
			`or time() - k0smotron_bootstrap_oldest_waiting_machine_timestamp_seconds{JOB} > 30 * 60`))
	case Hosted:
		rules = append(append(rules, controlPlaneAlerts(30, "k0smotron_controlplane_etcd_members")...),
			majorityAlert("MajorityOnOneNode", "on one node"), majorityAlert("MajorityInOneZone", "in one zone"))
		rules = append(rules, dataAlerts()...)
	case Machines:
		// A single controller has a second member during its rollout, without being meant to tolerate a failure.
		rules = append(rules, controlPlaneAlerts(120, "k0smotron_controlplane_desired_replicas")...)
		rules = append(rules, dataAlerts()...)
	}
	for i := range rules {
		rules[i].Expr = strings.ReplaceAll(rules[i].Expr, "JOB", fmt.Sprintf("job=%q", job))
	}
	return RuleFile{Groups: []RuleGroup{{Name: job, Rules: rules}}}
}

// controlPlaneAlerts returns the alerts for both kinds. The metric etcdSize is above 1 if etcd should tolerate a failure.
func controlPlaneAlerts(rolloutMinutes int, etcdSize string) []Rule {
	const unlessNew = "unless " + onCluster +
		" time() - k0smotron_controlplane_provisioning_start_timestamp_seconds{JOB} < 30 * 60"
	return []Rule{
		clusterAlert("ControlPlaneUnavailable", critical, "5m", "has no available control plane.",
			`k0smotron_controlplane_condition{JOB, type="Available", status!="True"}`, unlessNew),
		clusterAlert("EtcdNoFaultTolerance", warning, "15m", "cannot tolerate the failure of another etcd member.",
			`k0smotron_controlplane_etcd_healthy_members{JOB} - 1 <= k0smotron_controlplane_etcd_members{JOB} / 2`,
			"and "+etcdSize+"{JOB} > 1", unlessNew),
		certificateAlert(warning, 30), certificateAlert(critical, 7),
		clusterAlert("RolloutStuck", warning, "5m",
			fmt.Sprintf("has been rolling out or scaling for more than %d minutes.", rolloutMinutes),
			fmt.Sprintf(`time() - k0smotron_controlplane_rollout_start_timestamp_seconds{JOB} > %d * 60`, rolloutMinutes)),
	}
}

// majorityAlert has one name per reason, so that a management cluster with one zone can silence only that alert.
func majorityAlert(reason, location string) Rule {
	return clusterAlert("Etcd"+reason, warning, "30m", "has a majority of its etcd members "+location+".",
		fmt.Sprintf(`k0smotron_controlplane_condition{JOB, type="EtcdClusterHealthy", reason=%q}`, reason))
}

func certificateAlert(severity string, days int) Rule {
	return clusterAlert("CertificateExpiring", severity, "15m",
		fmt.Sprintf("uses a certificate that expires within %d days.", days),
		fmt.Sprintf(`k0smotron_controlplane_certificates_expiry_timestamp_seconds{JOB} - time() < %d * 86400`, days))
}

func dataAlerts() []Rule {
	return []Rule{
		databaseAlert(warning, 80), databaseAlert(critical, 95),
		clusterAlert("BackupFailing", warning, "30m", "has an overdue, missing or unverified backup.",
			`k0smotron_controlplane_condition{JOB, type="BackedUp", status!="True"}`),
	}
}

func databaseAlert(severity string, percent int) Rule {
	return clusterAlert("DatabaseNearlyFull", severity, "5m",
		fmt.Sprintf("uses more than %d%% of its etcd database quota.", percent),
		`100 * k0smotron_controlplane_etcd_database_used_bytes{JOB}`,
		fmt.Sprintf(`/ k0smotron_controlplane_etcd_database_quota_bytes{JOB} > %d`, percent))
}

const onCluster = "on (namespace, cluster_name)"

// clusterAlert fires once per cluster, unless the cluster is intentionally stopped or paused. It keeps firing through
// a change of the manager's leader, during which the series are absent.
func clusterAlert(name, severity, duration, description string, expression ...string) Rule {
	rule := alert(name, severity, duration,
		"max by (namespace, cluster_name) (\n  "+strings.Join(expression, "\n  ")+"\n)\n"+
			"unless "+onCluster+` k0smotron_controlplane_state{state!~"Active|Provisioning"}`,
		"Cluster {{ $labels.namespace }}/{{ $labels.cluster_name }} "+description)
	rule.KeepFiringFor = "2m"
	return rule
}

func alert(name, severity, duration, expression, summary string) Rule {
	name = "K0smotron" + name
	return Rule{
		Alert: name, Expr: expression, For: duration, Labels: map[string]string{"severity": severity},
		Annotations: map[string]string{
			"summary": summary, "runbook_url": docs.BaseURL + "monitoring/runbooks/#" + strings.ToLower(name),
		},
	}
}
