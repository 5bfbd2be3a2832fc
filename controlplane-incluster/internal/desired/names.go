// SPDX-License-Identifier: Apache-2.0

// Package desired builds every object of a hosted control plane, a file for each. Nothing in it reads or writes anything:
// settings and facts in, objects out. What becomes of them is decided in package controller, in files of the same names.
package desired

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// Role is the part that an object plays: the value of the role label, and the end of its name.
type Role string

// The roles.
const (
	// RoleAPI is the Service in front of the API servers.
	RoleAPI Role = "api"
	// RoleControlPlane is what runs k0s.
	RoleControlPlane Role = "controlplane"
	// RolePeers is the Service by which the pods that run k0s find each other.
	RolePeers Role = "peers"
	// RoleRevision is a Secret with all that the k0s pods mount.
	RoleRevision Role = "k0s"
	// RoleIdentity is the Secret that tells pods which cluster they belong to.
	RoleIdentity Role = "identity"
	// RoleEtcd is what runs etcd, and the Service for its clients.
	RoleEtcd Role = "etcd"
	// RoleEtcdCanary is what tries a changed etcd.
	RoleEtcdCanary Role = "etcd-canary"
	// RoleEtcdPeers is the Service that gives the members of etcd their names.
	RoleEtcdPeers Role = "etcd-peers"
	// RoleBackup is what takes snapshots of etcd and proves them.
	RoleBackup Role = "backup"
	// RoleRestore is what fills the volume of a member of etcd from a snapshot.
	RoleRestore Role = "restore"
	// RoleEtcdServer is the Secret with the certificates of the members.
	RoleEtcdServer Role = "etcd-server"
)

const (
	// deploymentNameLimit leaves room for what the names of ReplicaSet and pod add, so that a pod's name is its host name.
	deploymentNameLimit = 46
	// hashLength is how many hex digits keep two names apart: 40 bits, as in names that are cut.
	hashLength = 10
	// seatDigits leaves room for the number of a member of etcd.
	seatDigits = 3
)

// Names are the names and labels of a control plane's objects.
type Names struct {
	// Namespace is that of the control plane and all of its objects.
	Namespace string
	// Cluster is the name of the Cluster.
	Cluster string
}

// Service is the name of the Service in front of the API servers.
func (n Names) Service() string { return n.name(RoleAPI, contract.NameLimit) }

// ServiceHosts are its DNS names in the management cluster.
func (n Names) ServiceHosts() []string {
	return []string{n.Service(), n.Service() + "." + n.Namespace, n.host(n.Service())}
}

// Deployment is the name of the Deployment of k0s, and of its PodDisruptionBudget.
func (n Names) Deployment() string { return n.name(RoleControlPlane, deploymentNameLimit) }

// Peers is the name of the Service by which the pods that run k0s find each other.
func (n Names) Peers() string { return n.name(RolePeers, contract.NameLimit) }

// Identity is the name of the Secret that tells pods which cluster they belong to.
func (n Names) Identity() string { return n.secret(RoleIdentity) }

// EtcdServer is the name of the Secret with the certificates of the members of etcd.
func (n Names) EtcdServer() string { return n.secret(RoleEtcdServer) }

// Etcd is the name of the PodDisruptionBudget of etcd, and the beginning of the names of its members.
func (n Names) Etcd() string { return n.name(RoleEtcd, contract.StatefulSetNameLimit-seatDigits) }

// EtcdCanary is the name of the Deployment that tries a changed etcd.
func (n Names) EtcdCanary() string { return n.name(RoleEtcdCanary, deploymentNameLimit) }

// Backup is the name of the CronJob that takes snapshots, and the beginning of the names of its Jobs.
func (n Names) Backup() string { return n.name(RoleBackup, deploymentNameLimit) }

// Snapshots is the folder with the snapshots of a control plane. Another one has another, also if it was restored from these.
func (n Names) Snapshots(owner types.UID) string {
	return n.Cluster + "-" + string(owner[:min(8, len(owner))])
}

// Restore is the name of the Job that restores a snapshot into a claim.
func (n Names) Restore(claim types.UID, from controlplanev1.RestoreSpec) string {
	what := fmt.Sprint(claim, from.ClaimName+from.Bucket.URL, from.Snapshot)
	return n.name(RoleRestore, deploymentNameLimit) + "-" + shortHash([]byte(what))
}

// EtcdSeat is the name of the StatefulSet of one member of etcd. That of the first has no number.
func (n Names) EtcdStatefulSet(seat int) string {
	if seat == 0 {
		return n.Etcd()
	}
	return n.Etcd() + "-" + strconv.Itoa(seat)
}

// EtcdMember is the name of a member of etcd: that of its pod.
func (n Names) EtcdMember(seat int) string { return n.EtcdStatefulSet(seat) + "-0" }

// EtcdClaim is the name of the PersistentVolumeClaim with the data of a member.
func (n Names) EtcdClaim(seat int) string { return volumeData + "-" + n.EtcdMember(seat) }

// SeatOf finds the seat of the member to which a StatefulSet, pod, claim or peer address belongs.
func (n Names) EtcdOrdinal(name string) (int, bool) {
	name = strings.TrimPrefix(strings.TrimPrefix(name, "https://"), volumeData+"-")
	name, _, _ = strings.Cut(name, ".")
	rest, ours := strings.CutPrefix(name, n.Etcd())
	if !ours {
		return 0, false
	}
	if rest == "" || rest == "-0" {
		return 0, true
	}
	seat, err := strconv.Atoi(strings.TrimSuffix(strings.TrimPrefix(rest, "-"), "-0"))
	return seat, err == nil && seat > 0 && strings.HasPrefix(rest, "-")
}

// EtcdService is the name of the Service for the clients of etcd.
func (n Names) EtcdService() string { return n.name(RoleEtcd, contract.NameLimit) }

// EtcdPeers is the name of the Service that gives the members their names.
func (n Names) EtcdPeers() string { return n.name(RoleEtcdPeers, contract.NameLimit) }

// EtcdHost is the DNS name for the clients of etcd.
func (n Names) EtcdHost() string { return n.host(n.EtcdService()) }

// EtcdMemberHost is the DNS name of a member.
func (n Names) EtcdMemberHost(member string) string { return member + "." + n.host(n.EtcdPeers()) }

// Selector is the least that tells the pods of a role from all others. It never changes, because selectors cannot.
func (n Names) Selector(role Role) map[string]string {
	selector := contract.ClusterLabels(n.Cluster)
	selector[contract.RoleLabel] = string(role)
	return selector
}

func (n Names) meta(role Role, name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: n.Namespace, Name: name, Labels: n.Selector(role)}
}

func (n Names) host(service string) string { return service + "." + n.Namespace + ".svc" }

// secret is the name of a Secret. It may be long, so it is never cut.
func (n Names) secret(role Role) string { return n.Cluster + "-" + string(role) }

// name is good for a Service and a host. The name of a Cluster may begin with a digit and hold dots, which theirs may not:
// then a letter is put before it and dashes for the dots, and the hash of the name behind it keeps it apart from a Cluster
// that is really called so.
func (n Names) name(role Role, limit int) string {
	cluster := n.Cluster
	if strings.Contains(cluster, ".") || strings.TrimLeft(cluster, "0123456789") != cluster {
		cluster = "k0s-" + strings.ReplaceAll(cluster, ".", "-") + "-" + shortHash([]byte(n.Cluster))
	}
	return contract.ChildName(cluster, string(role), limit)
}

func shortHash(content []byte) string {
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:])[:hashLength]
}
