// SPDX-License-Identifier: Apache-2.0

// Package desired builds the child objects of a hosted control plane from its spec and observed state. It performs no I/O.
package desired

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	controlplanev1 "github.com/k0smotron/k0smotron/controlplane-incluster/api/v1beta2"
	"github.com/k0smotron/k0smotron/shared/backup/runs"
	"github.com/k0smotron/k0smotron/shared/contract"
)

// Role is the purpose of a child object. It is the value of the role label and the suffix of the object's name. To keep
// the names of different clusters apart, no role may end with another role that is used for the same kind.
type Role string

// Roles of child objects.
const (
	// RoleAPI is the Service in front of the API servers.
	RoleAPI Role = "api"
	// RoleControlPlane is the k0s Deployment and its pods.
	RoleControlPlane Role = "controlplane"
	// RolePeers is the headless Service through which the k0s pods discover each other.
	RolePeers Role = "k0s-peers"
	// RoleRevision is a Secret that stores a [Revision].
	RoleRevision Role = "k0s"
	// RoleIdentity is the Secret that stores the cluster's [Identity].
	RoleIdentity Role = "identity"
	// RoleEtcd is the etcd members and their client Service.
	RoleEtcd Role = "etcd"
	// RoleEtcdCanary is the Deployment that tests a new etcd pod template.
	RoleEtcdCanary Role = "etcd-canary"
	// RoleEtcdPeers is the headless Service for the DNS names of etcd members.
	RoleEtcdPeers Role = "etcd-peers"
	// RoleBackup is the Jobs that take, verify and list etcd snapshots, and the objects that record them.
	RoleBackup Role = "backup"
	// RoleRestore is the Job that restores a snapshot into the volume of an etcd member.
	RoleRestore Role = "restore"
	// RoleEtcdServer is the Secret with the etcd server and peer certificates.
	RoleEtcdServer Role = "etcd-server"
)

const (
	// deploymentNameLimit leaves room for the ReplicaSet and pod suffixes within 63 characters.
	deploymentNameLimit = 46
	// hashLength is the number of hex digits in a name's hash suffix (40 bits), the same as in truncated names.
	hashLength = 10
	// ordinalLength is the space reserved for the ordinal suffix of an etcd member.
	ordinalLength = 3
)

// Names derives the names and labels of a control plane's child objects.
type Names struct {
	// Namespace is the namespace of the control plane and its child objects.
	Namespace string
	// Cluster is the name of the Cluster.
	Cluster string
	// APIService is spec.service.name.
	APIService string
}

// Service is the name of the Service in front of the API servers.
func (n Names) Service() string { return cmp.Or(n.APIService, n.name(RoleAPI, contract.NameLimit)) }

// ServiceHosts returns the DNS names of the API Service in the management cluster.
func (n Names) ServiceHosts() []string {
	return []string{n.Service(), n.Service() + "." + n.Namespace, n.host(n.Service())}
}

// Deployment is the name of the k0s Deployment and its PodDisruptionBudget.
func (n Names) Deployment() string { return n.name(RoleControlPlane, deploymentNameLimit) }

// Peers is the name of the headless Service for the k0s pods.
func (n Names) Peers() string { return n.name(RolePeers, contract.NameLimit) }

// Identity is the name of the identity Secret.
func (n Names) Identity() string { return n.secret(RoleIdentity) }

// EtcdServer is the name of the Secret with the etcd server and peer certificates.
func (n Names) EtcdServer() string { return n.secret(RoleEtcdServer) }

// Etcd is the name of the etcd PodDisruptionBudget and the prefix of member names.
func (n Names) Etcd() string { return n.name(RoleEtcd, contract.StatefulSetNameLimit-ordinalLength) }

// EtcdCanary is the name of the Deployment that tests a new etcd pod template.
func (n Names) EtcdCanary() string { return n.name(RoleEtcdCanary, deploymentNameLimit) }

// Backup is the prefix of backup Job names.
func (n Names) Backup() string { return n.name(RoleBackup, deploymentNameLimit) }

// BackupJob is the name of the backup or check Job that id identifies.
func (n Names) BackupJob(id string) string { return n.Backup() + "-" + shortHash([]byte(id)) }

// BackupCatalog is the name of the Secret that tracks the cluster's backups.
func (n Names) BackupCatalog() string { return runs.CatalogName(n.Cluster) }

// AllSnapshots is the directory for the snapshots of every Cluster that has had this namespace and name.
func (n Names) AllSnapshots() string { return n.Namespace + "/" + n.Cluster }

// Snapshots is the directory for a cluster's snapshots.
func (n Names) Snapshots(identity Identity) string {
	return runs.Dir(types.NamespacedName{Namespace: n.Namespace, Name: n.Cluster}, identity)
}

// Restore is the name of the Job that restores a snapshot into a claim.
func (n Names) Restore(claim types.UID, from controlplanev1.RestoreFromSpec) string {
	key := fmt.Sprint(claim, from.SnapshotLocation, from.Snapshot, from.NewerSnapshots)
	return n.name(RoleRestore, deploymentNameLimit) + "-" + shortHash([]byte(key))
}

// EtcdStatefulSet is the name of an etcd member's StatefulSet. Ordinal 0 has no suffix.
func (n Names) EtcdStatefulSet(ordinal int) string {
	if ordinal == 0 {
		return n.Etcd()
	}
	return n.Etcd() + "-" + strconv.Itoa(ordinal)
}

// EtcdMember is the name of an etcd member and of its pod.
func (n Names) EtcdMember(ordinal int) string { return n.EtcdStatefulSet(ordinal) + "-0" }

// EtcdClaim is the name of the PersistentVolumeClaim with the data of a member.
func (n Names) EtcdClaim(ordinal int) string { return volumeData + "-" + n.EtcdMember(ordinal) }

// EtcdOrdinal extracts the member ordinal from a StatefulSet name, pod name, PVC name or peer URL. It returns false if
// the name does not belong to this control plane's etcd.
func (n Names) EtcdOrdinal(name string) (int, bool) {
	name, _, _ = strings.Cut(strings.TrimPrefix(name, "https://"), ".")
	rest, found := strings.CutPrefix(name, n.Etcd())
	if !found {
		rest, found = strings.CutPrefix(name, volumeData+"-"+n.Etcd())
	}
	if !found {
		return 0, false
	}
	if rest == "" || rest == "-0" {
		return 0, true
	}
	ordinal, err := strconv.Atoi(strings.TrimSuffix(strings.TrimPrefix(rest, "-"), "-0"))
	return ordinal, err == nil && ordinal > 0 && strings.HasPrefix(rest, "-")
}

// EtcdService is the name of the etcd client Service.
func (n Names) EtcdService() string { return n.name(RoleEtcd, contract.NameLimit) }

// EtcdPeers is the name of the headless Service for etcd members.
func (n Names) EtcdPeers() string { return n.name(RoleEtcdPeers, contract.NameLimit) }

// EtcdHost is the DNS name of the etcd client Service.
func (n Names) EtcdHost() string { return n.host(n.EtcdService()) }

// EtcdMemberHost is the DNS name of a member.
func (n Names) EtcdMemberHost(member string) string { return member + "." + n.host(n.EtcdPeers()) }

// Selector returns the minimal labels that select the pods of a role. Do not change them: workload selectors are immutable.
func (n Names) Selector(role Role) map[string]string {
	selector := contract.ClusterLabels(n.Cluster)
	selector[contract.RoleLabel] = string(role)
	return selector
}

// Meta returns the metadata of a child object.
func (n Names) Meta(role Role, name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: n.Namespace, Name: name, Labels: n.Selector(role)}
}

func (n Names) host(service string) string { return service + "." + n.Namespace + ".svc" }

// secret returns a Secret name. Secret names can be long enough that they never need truncation.
func (n Names) secret(role Role) string { return n.Cluster + "-" + string(role) }

// name returns a valid Service and host name. A Cluster name that starts with a digit or contains dots gets a prefix,
// dashes instead of dots, and a hash that prevents collisions with other Cluster names.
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

// RoleRoute is the Ingress or the TLSRoutes.
const RoleRoute Role = "route"

// Route is the name of the TLSRoute for a port of the Service. The Ingress has the name for [PortAPI].
func (n Names) Route(port string) string { return n.name(Role(port), contract.NameLimit) }

// RoleIsolation is the NetworkPolicies.
const RoleIsolation Role = "isolation"

const (
	// RoleHost is the ConfigMap that owns a cluster's objects on a remote host, and the Secret in the management cluster
	// that keeps access to them.
	RoleHost Role = "remote-host"
	// RoleHostCopy is the copy of a Secret or ConfigMap on a remote host.
	RoleHostCopy Role = "copy"
)

// Host is the name of the objects with [RoleHost].
func (n Names) Host() string { return n.secret(RoleHost) }

// IsHostOwner reports whether a reference points to the cluster's owner ConfigMap.
func (n Names) IsHostOwner(owner metav1.OwnerReference) bool {
	return owner.Kind == KindConfigMap && owner.Name == n.Host()
}
