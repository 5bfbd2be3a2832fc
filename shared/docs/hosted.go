// SPDX-License-Identifier: Apache-2.0

package docs

// Links in errors from the init containers of hosted control planes.
const (
	// MetricsClientCertificate explains how Prometheus authenticates to control plane pods.
	MetricsClientCertificate = BaseURL + "monitoring/setup/#client-certificate"
	// EtcdRebalancing explains how to move an etcd member to another node or zone.
	EtcdRebalancing = BaseURL + "hosted/nodes/#rebalancing-etcd"
	// OnePodPerNode explains rollouts with a required anti-affinity.
	OnePodPerNode = BaseURL + "hosted/configuration/#one-pod-per-node"
	// EtcdDataLost explains how to recover when an etcd member has lost its data.
	EtcdDataLost = BaseURL + "troubleshooting/hosted/#etcd-data-lost"
	// CopiedNamespace explains why a hosted control plane does not start in another namespace.
	CopiedNamespace = BaseURL + "hosted/copies/#copied-namespaces"
	// ForeignDatabase explains how to take over a kine database that contains data.
	ForeignDatabase = BaseURL + "hosted/copies/#databases-of-other-clusters"
	// ExternalEtcdUsers explains how to restrict a cluster to its prefix in a shared etcd.
	ExternalEtcdUsers = BaseURL + "hosted/storage/#external-etcd"
	// EtcdPrefixInUse explains how to adopt existing data in an external etcd.
	EtcdPrefixInUse = BaseURL + "troubleshooting/hosted/#external-etcd-prefix-in-use"
)

// Links in the conditions of hosted control planes.
const (
	// AdmissionPolicies explains how to comply with the policies of a management cluster.
	AdmissionPolicies = BaseURL + "restricted-clusters/#admission-policies"
	// PodSecurity explains how to exempt k0s from the restricted Pod Security Standard.
	PodSecurity = BaseURL + "restricted-clusters/#pod-security"
	// EndpointConflict explains what to do if the endpoint routes to another control plane.
	EndpointConflict = BaseURL + "hosted/copies/#two-control-planes-with-one-address"
	// HostNames explains how the host names of a shared gateway are reserved.
	HostNames = BaseURL + "hosted/gateway/#host-names"
	// GatewayTroubleshooting explains why a gateway does not route to a control plane.
	GatewayTroubleshooting = BaseURL + "hosted/gateway/#troubleshooting"
	// EtcdQuorumLost explains how to recover etcd from one surviving member.
	EtcdQuorumLost = BaseURL + "troubleshooting/hosted/#etcd-quorum-lost"
	// EtcdVolumeDeleted explains how to keep the data of a deleted PersistentVolumeClaim.
	EtcdVolumeDeleted = BaseURL + "troubleshooting/hosted/#etcd-pvc-deleted"
	// Reinitialize explains how to replace a cluster that has lost its data with an empty one.
	Reinitialize = BaseURL + "troubleshooting/hosted/#reinitializing-a-cluster"
	// EtcdVolumesMissing explains how to continue when a restored control plane has no volumes.
	EtcdVolumesMissing = BaseURL + "disaster-recovery/#etcd-volumes-missing"
	// ReplacingControlPlane explains how a new control plane object takes over a cluster.
	ReplacingControlPlane = BaseURL + "hosted/deletion/#replacing-the-control-plane-object"
	// RemoteHost explains why a remote host cluster cannot be used.
	RemoteHost = BaseURL + "hosted/remote-host/#troubleshooting"
	// MovedAway explains how to handle a control plane that was recreated at the source of a move.
	MovedAway = BaseURL + "hosted/move/#control-plane-recreated-in-the-source"
	// HostedMove explains how to prepare a clusterctl move.
	HostedMove = BaseURL + "hosted/move/#procedure"
)
