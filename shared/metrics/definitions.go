// SPDX-License-Identifier: Apache-2.0

package metrics

// Name is the name of a metric.
type Name string

// Metric names. [Definitions] describes them.
const (
	ManagerLeader      Name = "k0smotron_manager_leader_info"
	ManagerShards      Name = "k0smotron_manager_shards"
	WorkloadConnected  Name = "k0smotron_workload_cluster_connected"
	Info               Name = "k0smotron_controlplane_info"
	CurrentState       Name = "k0smotron_controlplane_state"
	Condition          Name = "k0smotron_controlplane_condition"
	DesiredReplicas    Name = "k0smotron_controlplane_desired_replicas"
	ReadyReplicas      Name = "k0smotron_controlplane_ready_replicas"
	UpToDateReplicas   Name = "k0smotron_controlplane_up_to_date_replicas"
	CertificatesExpiry Name = "k0smotron_controlplane_certificates_expiry_timestamp_seconds"
	ProvisioningStart  Name = "k0smotron_controlplane_provisioning_start_timestamp_seconds"
	TimeToAvailable    Name = "k0smotron_controlplane_time_to_available_seconds"
	RolloutStart       Name = "k0smotron_controlplane_rollout_start_timestamp_seconds"
	RolloutDuration    Name = "k0smotron_controlplane_rollout_duration_seconds"
	EtcdMembers        Name = "k0smotron_controlplane_etcd_members"
	EtcdHealthyMembers Name = "k0smotron_controlplane_etcd_healthy_members"
	DatabaseUsed       Name = "k0smotron_controlplane_etcd_database_used_bytes"
	DatabaseSize       Name = "k0smotron_controlplane_etcd_database_size_bytes"
	DatabaseQuota      Name = "k0smotron_controlplane_etcd_database_quota_bytes"
	LastSnapshot       Name = "k0smotron_controlplane_last_snapshot_timestamp_seconds"
	LastSnapshotSize   Name = "k0smotron_controlplane_last_snapshot_size_bytes"
	LastVerified       Name = "k0smotron_controlplane_last_verified_snapshot_timestamp_seconds"
	Machines           Name = "k0smotron_bootstrap_machines"
	OldestWaiting      Name = "k0smotron_bootstrap_oldest_waiting_machine_timestamp_seconds"
	JoinDuration       Name = "k0smotron_bootstrap_join_duration_seconds"
)

// Definition describes a metric to Prometheus and in the metrics reference.
type Definition struct {
	Name   Name
	Help   string
	Labels []string
	// Histogram is false for a gauge.
	Histogram bool
}

// Group contains the metrics that the same managers export.
type Group struct {
	Title   string
	Metrics []Definition
}

// Definitions returns the metrics of all providers. Run make generate after changing them.
func Definitions() []Group {
	return []Group{
		{"Managers", []Definition{
			{Name: ManagerLeader, Help: "Always 1 on the leading replica of a manager.", Labels: []string{"version"}},
			{Name: ManagerShards, Help: "Number of hosted managers that should have a leader, including the default one."},
			Connection(),
		}},
		{"All control planes", []Definition{
			perCluster(Info, "Always 1. The version is the oldest running k0s version.",
				"kind", "name", "version", "desired_version"),
			perCluster(CurrentState, "Always 1. The state is Provisioning, Active, Paused, Hibernated, Moving, "+
				"Copied or Deleting.", "state"),
			perCluster(Condition, "Always 1, with one series per condition. If the control plane object is missing or "+
				"has no status, Available is Unknown.", "type", "status", "reason"),
			perCluster(DesiredReplicas, "Number of desired k0s pods or control plane Machines."),
			perCluster(ReadyReplicas, "Number of ready replicas."),
			perCluster(UpToDateReplicas, "Number of replicas that match the spec."),
			perCluster(EtcdMembers, "Number of voting etcd members. On Machines, members without a Machine are not "+
				"counted. Absent with kine or an external etcd."),
			perCluster(EtcdHealthyMembers, "Number of voting etcd members that are known to be healthy."),
			perCluster(CertificatesExpiry, "Unix time at which the first certificate in use expires."),
			perCluster(ProvisioningStart, "Unix time of the Cluster's creation. Present only during provisioning."),
			perCluster(RolloutStart, "Unix time at which the current rollout or scaling operation started."),
			histogram(TimeToAvailable, "Time from the creation of a control plane until it is first Available."),
			histogram(RolloutDuration, "Duration of completed or reverted rollouts."),
		}},
		{"Hosted control planes", []Definition{
			perCluster(DatabaseUsed, "Size of the data in the managed etcd, as last reported by a member."),
			perCluster(DatabaseSize, "Size of that member's database file, including free pages."),
			perCluster(DatabaseQuota, "Database size at which that member rejects writes."),
			perCluster(LastSnapshot, "Unix time of the latest snapshot."),
			perCluster(LastSnapshotSize, "Size of the latest snapshot."),
			perCluster(LastVerified, "Unix time of the latest snapshot that passed a test restore."),
		}},
		{"Bootstrap", []Definition{
			perCluster(Machines, "Number of Machines by state: Waiting (for bootstrap data), Joining, Joined, Failed, "+
				"TimedOut or Paused. MachinePools and deleted Machines are not counted.", "state"),
			perCluster(OldestWaiting, "Unix time of the creation of the oldest Machine in the state Waiting."),
			histogram(JoinDuration, "Time from the creation of a Machine until it joins."),
		}},
	}
}

// Connection describes [WorkloadConnected], which package workload exports.
func Connection() Definition {
	return perCluster(WorkloadConnected,
		"1 if the bootstrap or Machines manager is connected to the workload cluster, and 0 otherwise.")
}

// perCluster avoids the label "cluster", which monitoring systems commonly use for the cluster that Prometheus runs in.
func perCluster(name Name, help string, labels ...string) Definition {
	return Definition{Name: name, Help: help, Labels: append([]string{"namespace", "cluster_name"}, labels...)}
}

// histogram has no labels, because its series would outlive a cluster.
func histogram(name Name, help string) Definition {
	return Definition{Name: name, Help: help, Histogram: true}
}
