// SPDX-License-Identifier: Apache-2.0

// Package etcd knows what a member of the etcd of a hosted control plane is started with. The pods around it are built in
// package objects.
package etcd

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"k8s.io/apimachinery/pkg/api/resource"
)

// Ports of a member. Metrics and health are served there without TLS, because probes have no client certificate.
const (
	ClientPort  = 2379
	PeerPort    = 2380
	MetricsPort = 2381
	// MaintenancePort is where the helper beside the member tells how its database is.
	MaintenancePort = 2382
	// HTTPPort takes what is not gRPC off the client port, and nobody uses it. On a port for both, etcd serves gRPC through its
	// HTTP server, where writes of Kubernetes are a sixth slower, and large lists hold up watches.
	HTTPPort = 2383
)

// Places in the pod.
const (
	// VolumePath is where the volume is mounted.
	VolumePath = "/var/lib/etcd"
	// DataDir is below it, so that etcd can give the directory its own mode.
	DataDir = VolumePath + "/data"
	// CertificatesPath is where the certificates are mounted. etcd reads them again for every connection, so a renewal
	// needs no restart.
	CertificatesPath = "/etc/etcd/pki"
)

// Names of the files with certificates, which are also the keys of their Secret.
const (
	FileCA         = "ca.crt"
	FileServerCert = "server.crt"
	FileServerKey  = "server.key"
	FilePeerCert   = "peer.crt"
	FilePeerKey    = "peer.key"
)

// Start is what the members of an etcd cluster are started with. What differs between them comes from their environment.
type Config struct {
	// Token tells the etcd clusters of one network apart.
	Token string
	// Quota is the largest size of the database in bytes.
	Quota int64
}

// Member is one that etcd lists.
type Member struct {
	// ID is what etcd calls it.
	ID uint64 `json:"id"`
	// Name is that of its pod; empty until it has started.
	Name string `json:"name,omitempty"`
	// PeerURL is where the others reach it.
	PeerURL string `json:"peerURL"`
	// Learner tells that it does not vote yet, Leads that it is the leader.
	Learner bool `json:"learner,omitempty"`
	Leader  bool `json:"leads,omitempty"`
}

// MembersOf reads a list of etcd.
func MembersOf(list []*etcdserverpb.Member, leader uint64) []Member {
	members := make([]Member, 0, len(list))
	for _, m := range list {
		members = append(members, Member{
			ID: m.ID, Name: m.Name, PeerURL: strings.Join(m.PeerURLs, ","), Learner: m.IsLearner, Leader: m.ID == leader,
		})
	}
	slices.SortFunc(members, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	return members
}

// SameMembers tells whether two lists name the same members in the same parts, whoever leads.
func SameMembers(a, b []Member) bool {
	return slices.EqualFunc(a, b, func(a, b Member) bool { return a.ID == b.ID && a.Learner == b.Learner })
}

// Variables of the environment that etcd reads as flags.
const (
	// VariableName is the name of the member.
	EnvName = "ETCD_NAME"
	// VariablePeerURL is where the others reach it, whichever node it runs on.
	EnvPeerURL = "ETCD_INITIAL_ADVERTISE_PEER_URLS"
	// VariableClientURL is where clients reach it.
	EnvClientURL = "ETCD_ADVERTISE_CLIENT_URLS"
	// VariableCluster lists the members that there are when this one starts for the first time, itself included, as
	// name=URL,….
	EnvInitialCluster = "ETCD_INITIAL_CLUSTER"
	// VariableState is "new" for the member that starts a cluster, and "existing" for one that joins.
	EnvInitialClusterState = "ETCD_INITIAL_CLUSTER_STATE"
	// VariableAlone makes a member forget all others when it starts.
	EnvForceNewCluster = "ETCD_FORCE_NEW_CLUSTER"
)

// NoDataExit is how a pod tells that the volume of its member is empty, and should not be.
const ExitCodeNoData = 3

// URL is the address of a port of etcd.
func URL(host string, port int) string {
	return "https://" + net.JoinHostPort(host, strconv.Itoa(port))
}

// Flags are the arguments of etcd 3.6.
func (s Config) Flags() []string {
	return []string{
		"--data-dir=" + DataDir,
		fmt.Sprintf("--listen-client-urls=https://0.0.0.0:%d", ClientPort),
		"--listen-client-http-urls=" + URL("127.0.0.1", HTTPPort),
		fmt.Sprintf("--listen-peer-urls=https://0.0.0.0:%d", PeerPort),
		"--initial-cluster-token=" + s.Token,
		fmt.Sprintf("--listen-metrics-urls=http://0.0.0.0:%d", MetricsPort),
		"--client-cert-auth=true",
		"--trusted-ca-file=" + CertificatesPath + "/" + FileCA,
		"--cert-file=" + CertificatesPath + "/" + FileServerCert,
		"--key-file=" + CertificatesPath + "/" + FileServerKey,
		"--peer-client-cert-auth=true",
		"--peer-trusted-ca-file=" + CertificatesPath + "/" + FileCA,
		"--peer-cert-file=" + CertificatesPath + "/" + FilePeerCert,
		"--peer-key-file=" + CertificatesPath + "/" + FilePeerKey,
		// The CA is that of this cluster alone, and the addresses of pods change faster than DNS.
		"--peer-skip-client-san-verification=true",
		fmt.Sprintf("--max-learners=%d", MaxMembers-1),
		fmt.Sprintf("--quota-backend-bytes=%d", s.Quota),
		// kube-apiserver compacts every 5 minutes; this bounds the history when it does not run.
		"--auto-compaction-mode=periodic",
		"--auto-compaction-retention=1h",
		"--snapshot-count=10000",
	}
}

// MostQuota is the largest size that etcd recommends.
const MaxQuota = 8 << 30

// logSize is what the write-ahead log may take: etcd keeps up to seven files of 64 MiB.
const logSize = 512 << 20

// Quota is the largest size of a database on a volume: 40 %, or less on a small one, so that a defragmentation, which writes a
// second copy, and the write-ahead log find room beside it.
func Quota(volume resource.Quantity) int64 {
	return min(volume.Value()/5*2, (volume.Value()-logSize)/2, MaxQuota)
}
