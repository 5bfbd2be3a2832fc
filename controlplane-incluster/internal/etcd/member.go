// SPDX-License-Identifier: Apache-2.0

// Package etcd contains the configuration and the membership decisions for the etcd cluster of a hosted control plane.
// It performs no I/O. Package desired builds the pods.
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

// Ports of a member. MetricsPort serves metrics and health checks without TLS, because probes have no client certificate.
const (
	ClientPort  = 2379
	PeerPort    = 2380
	MetricsPort = 2381
	// MaintenancePort is where the maintain sidecar serves the member's [Report].
	MaintenancePort = 2382
	// HTTPPort has no clients; it exists to make ClientPort gRPC-only. On a shared port, etcd routes gRPC through its HTTP
	// server, which slows down Kubernetes writes by a sixth and lets large lists delay watches.
	HTTPPort = 2383
)

// Paths in the etcd pod.
const (
	// VolumePath is where the volume is mounted.
	VolumePath = "/var/lib/etcd"
	// DataDir is a subdirectory of the volume, so that etcd can set its permissions.
	DataDir = VolumePath + "/data"
	// CertificatesPath is where the certificates are mounted. etcd reads them again for every connection, so a renewal
	// needs no restart.
	CertificatesPath = "/etc/etcd/pki"
	// CheckedLink is a symbolic link to the certificates, which the check-data container creates below DataDir. The
	// kubelet restarts etcd without repeating that check. etcd reads its peer CA through the link, so if the data has
	// been erased in the meantime, it exits instead of starting an empty cluster.
	CheckedLink = "member/checked"

	checkedCA = DataDir + "/" + CheckedLink + "/" + FileCA
)

// Certificate file names, which are also the keys in the certificate Secret.
const (
	FileCA         = "ca.crt"
	FileServerCert = "server.crt"
	FileServerKey  = "server.key"
	FilePeerCert   = "peer.crt"
	FilePeerKey    = "peer.key"
)

// Config is the configuration shared by all members. Per-member settings are passed as environment variables.
type Config struct {
	// Token is the initial cluster token, which distinguishes etcd clusters on the same network.
	Token string
	// Quota is the maximum database size in bytes.
	Quota int64
}

// Member is an entry in etcd's member list.
type Member struct {
	// ID is the etcd member ID.
	ID uint64 `json:"id"`
	// Name is the pod name. It is empty until the member has started.
	Name string `json:"name,omitempty"`
	// PeerURL is the URL that the other members connect to.
	PeerURL string `json:"peerURL"`
	// Learner is true if the member does not vote yet.
	Learner bool `json:"learner,omitempty"`
	// Leader is true if the member is the etcd leader.
	Leader bool `json:"leader,omitempty"`
}

// MembersOf converts an etcd member list and sorts it by ID.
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

// SameMembers reports whether two sorted lists have the same voters and learners. Leadership is ignored.
func SameMembers(a, b []Member) bool {
	return slices.EqualFunc(a, b, func(a, b Member) bool { return a.ID == b.ID && a.Learner == b.Learner })
}

// Environment variables that etcd reads as flags.
const (
	// EnvName is the name of the member.
	EnvName = "ETCD_NAME"
	// EnvPeerURL is the URL that the other members connect to. It does not depend on the node.
	EnvPeerURL = "ETCD_INITIAL_ADVERTISE_PEER_URLS"
	// EnvClientURL is the URL advertised to clients.
	EnvClientURL = "ETCD_ADVERTISE_CLIENT_URLS"
	// EnvInitialCluster lists all members at the time of this member's first start, including itself, as name=URL,….
	EnvInitialCluster = "ETCD_INITIAL_CLUSTER"
	// EnvInitialClusterState is "new" for the member that starts a cluster, and "existing" for one that joins.
	EnvInitialClusterState = "ETCD_INITIAL_CLUSTER_STATE"
	// EnvForceNewCluster makes a member drop all other members from its member list at startup.
	EnvForceNewCluster = "ETCD_FORCE_NEW_CLUSTER"
)

// ExitCodeNoData is the exit code of the check-data container when the volume is unexpectedly empty.
const ExitCodeNoData = 3

// URL returns the HTTPS URL for host and port.
func URL(host string, port int) string {
	return "https://" + net.JoinHostPort(host, strconv.Itoa(port))
}

// Flags returns the command-line arguments for etcd 3.6.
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
		"--peer-trusted-ca-file=" + checkedCA,
		"--peer-cert-file=" + CertificatesPath + "/" + FilePeerCert,
		"--peer-key-file=" + CertificatesPath + "/" + FilePeerKey,
		// Pod IPs change faster than DNS records. Skipping the check is safe because no other cluster uses this CA.
		"--peer-skip-client-san-verification=true",
		fmt.Sprintf("--max-learners=%d", MaxMembers-1),
		fmt.Sprintf("--quota-backend-bytes=%d", s.Quota),
		// kube-apiserver compacts every 5 minutes; this bounds the history when it does not run.
		"--auto-compaction-mode=periodic",
		"--auto-compaction-retention=1h",
		"--snapshot-count=10000",
	}
}

// WithoutDataCheck returns a copy of flags for a temporary etcd in a pod without the check-data container.
func WithoutDataCheck(flags []string) []string {
	result := slices.Clone(flags)
	for i := range result {
		result[i] = strings.Replace(result[i], checkedCA, CertificatesPath+"/"+FileCA, 1)
	}
	return result
}

// DataErased reports whether etcd's log shows that it exited because [CheckedLink] is missing.
func DataErased(log string) bool {
	return strings.Contains(log, CheckedLink+"/"+FileCA+": no such file or directory")
}

// MaxQuota is the largest database size that etcd recommends, in bytes.
const MaxQuota = 8 << 30

// walSize is the space reserved for the write-ahead log. etcd keeps up to seven files of 64 MiB.
const walSize = 512 << 20

// Quota returns the database quota in bytes for a volume: 40% of its size (less on small volumes), up to MaxQuota. The
// remainder is for the write-ahead log and for defragmentation, which writes a second copy of the database.
func Quota(volume resource.Quantity) int64 {
	return min(volume.Value()/5*2, (volume.Value()-walSize)/2, MaxQuota)
}

// VolumeFor returns a volume size whose quota leaves room for a database of size bytes to grow.
func VolumeFor(size int64) *resource.Quantity {
	return resource.NewQuantity((3*min(size, MaxQuota)>>30+2)<<30, resource.BinarySI)
}
