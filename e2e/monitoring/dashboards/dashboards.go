// SPDX-License-Identifier: Apache-2.0

// Package dashboards builds the Grafana dashboards in docs/monitoring.
package dashboards

import (
	"strings"

	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
)

const clusterUID = "k0smotron-cluster"

// Fleet returns the overview of all clusters.
func Fleet() (dashboard.Dashboard, error) {
	const (
		byCluster = "max by (namespace, cluster_name) "
		legend    = "{{namespace}}/{{cluster_name}}"
		active    = ` and on (namespace, cluster_name) k0smotron_controlplane_state{state="Active"}`
	)
	b := newBoard("k0smotron-fleet", "k0smotron / Fleet", `namespace=~"$namespace"`)
	b.WithVariable(variable("namespace", "label_values(k0smotron_controlplane_info, namespace)").
		Multi(true).IncludeAll(true).AllValue(".+"))
	b.row("Overview")
	b.stat("Clusters", count, query{`count by (state) (k0smotron_controlplane_state{SCOPE})`, "{{state}}"})
	b.stat("Available (active clusters)", count,
		query{`count by (status) (k0smotron_controlplane_condition{SCOPE, type="Available"}` + active + `)`, "{{status}}"})
	b.stat("Versions", count, query{`count by (version) (k0smotron_controlplane_info{SCOPE, version!=""})`, "{{version}}"})
	b.stat("Leading managers", count, query{`count by (job) (k0smotron_manager_leader_info)`, "{{job}}"})
	b.table("Firing alerts", `max by (alertname, severity, namespace, cluster_name) (`+firing+`)`)
	b.table("Clusters", `max by (namespace, cluster_name, kind, version) (k0smotron_controlplane_info{SCOPE}) `+
		`* on (namespace, cluster_name) group_left (reason) `+
		`topk by (namespace, cluster_name) (1, k0smotron_controlplane_condition{SCOPE, type="Available"})`)
	b.row("Clusters most at risk")
	b.graph("Database usage", ratio, query{`topk(10, ` + byCluster + `(` + databaseUsage + `))`, legend})
	b.graph("Certificate validity left", seconds, query{`bottomk(10, ` + byCluster + `(` + validity + `))`, legend})
	b.graph("Age of the verified backup", seconds, query{`topk(10, ` + byCluster + `(` + backupAge + `))`, legend})
	b.row("Operations")
	b.graph("Machines", count, query{machines, "{{state}}"})
	b.graph("Unhealthy etcd members", count, query{
		`sum((k0smotron_controlplane_etcd_members{SCOPE} - k0smotron_controlplane_etcd_healthy_members)` + active + `)`,
		"members",
	})
	b.graph("Mean duration in the last hour (all namespaces)", seconds,
		query{mean("k0smotron_controlplane_time_to_available_seconds"), "until Available ({{job}})"},
		query{mean("k0smotron_controlplane_rollout_duration_seconds"), "rollout ({{job}})"},
		query{mean("k0smotron_bootstrap_join_duration_seconds"), "join"})
	return b.Build()
}

// Cluster returns the dashboard for a single cluster.
func Cluster() (dashboard.Dashboard, error) {
	b := newBoard(clusterUID, "k0smotron / Cluster", `namespace="$namespace", cluster_name="$cluster_name"`)
	b.WithVariable(variable("namespace", "label_values(k0smotron_controlplane_info, namespace)"))
	b.WithVariable(
		variable("cluster_name", `label_values(k0smotron_controlplane_info{namespace="$namespace"}, cluster_name)`),
	)
	b.row("Overview")
	b.stat("Ready replicas", count, gauge("ready_replicas", "ready"), gauge("desired_replicas", "desired"))
	b.stat("Certificate validity left", seconds, query{`min(` + validity + `)`, "earliest"})
	b.stat("Database usage (hosted)", ratio, query{`max(` + databaseUsage + `)`, "of quota"})
	b.stat("Backup age (hosted)", seconds, query{`min(` + backupAge + `)`, "verified"})
	b.table("Firing alerts", `max by (alertname, severity) (`+firing+`)`)
	b.table("Conditions", `max by (type, status, reason) (k0smotron_controlplane_condition{SCOPE})`)
	b.graph("Replicas", count,
		gauge("desired_replicas", "desired"), gauge("ready_replicas", "ready"), gauge("up_to_date_replicas", "up to date"))
	b.graph("etcd members", count, gauge("etcd_members", "voting"), gauge("etcd_healthy_members", "healthy"))
	b.graph("Machines", count, query{machines, "{{state}}"})

	b.row("Hosted components (requires spec.monitoring)")
	b.graph("API requests", "reqps",
		query{`sum by (code) (rate(apiserver_request_total{SCOPE}[$__rate_interval]))`, "{{code}}"})
	b.graph(
		"API latency (p99)",
		seconds,
		p99(`apiserver_request_duration_seconds_bucket{SCOPE, verb!~"WATCH|CONNECT"}`, "verb"),
	)
	b.graph("Datastore latency (p99)", seconds, p99(`etcd_request_duration_seconds_bucket{SCOPE}`, "operation"))
	b.graph("etcd disk sync (p99)", seconds, p99(`etcd_disk_wal_fsync_duration_seconds_bucket{SCOPE}`, "pod"))
	b.graph("Pending pods", count, query{`sum by (queue) (scheduler_pending_pods{SCOPE})`, "{{queue}}"})
	b.graph("Controller queue depth", count,
		query{`topk(5, sum by (name) (workqueue_depth{SCOPE, component="kube-controller-manager"}))`, "{{name}}"})
	b.graph("Konnectivity agents", count,
		query{`sum by (pod) (konnectivity_network_proxy_server_ready_backend_connections{SCOPE})`, "{{pod}}"})
	b.graph("CPU cores", count,
		query{`sum by (component) (rate(process_cpu_seconds_total{SCOPE}[$__rate_interval]))`, "{{component}}"})
	b.graph("Memory", "bytes", query{`sum by (component) (process_resident_memory_bytes{SCOPE})`, "{{component}}"})
	return b.Build()
}

// Expressions for both dashboards. SCOPE stands for the label matchers of a dashboard's variables.
const (
	firing        = `ALERTS{SCOPE, alertname=~"K0smotron.+", alertstate="firing"}`
	validity      = `k0smotron_controlplane_certificates_expiry_timestamp_seconds{SCOPE} - time()`
	backupAge     = `time() - k0smotron_controlplane_last_verified_snapshot_timestamp_seconds{SCOPE}`
	machines      = `sum by (state) (k0smotron_bootstrap_machines{SCOPE})`
	databaseUsage = `k0smotron_controlplane_etcd_database_used_bytes{SCOPE} / ` +
		`k0smotron_controlplane_etcd_database_quota_bytes`
)

func gauge(name, legend string) query {
	return query{"max(k0smotron_controlplane_" + name + "{SCOPE})", legend}
}

func mean(histogram string) string {
	return strings.ReplaceAll(
		`sum by (job) (rate(NAME_sum[1h])) / (sum by (job) (rate(NAME_count[1h])) > 0)`,
		"NAME",
		histogram,
	)
}

func p99(buckets, label string) query {
	return query{
		`histogram_quantile(0.99, sum by (le, ` + label + `) (rate(` + buckets + `[$__rate_interval])))`, "{{" + label + "}}",
	}
}
