// SPDX-License-Identifier: Apache-2.0

package contract

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"strings"

	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Maximum lengths of child object names.
const (
	// NameLimit applies to Service names, pod hostnames and label values.
	NameLimit = 63
	// StatefulSetNameLimit leaves room for the ordinal and the revision hash that the controller appends to the names
	// of pods and the label controller-revision-hash.
	StatefulSetNameLimit = 52
)

// hashLength is the number of hex digits (40 bits) that distinguish truncated names.
const hashLength = 10

// ChildName returns "<cluster>-<role>". If that is longer than limit, the cluster name is truncated and followed by a
// hash of the full name. The role remains readable, and long names with a common prefix do not collide.
func ChildName(cluster, role string, limit int) string {
	name := cluster + "-" + role
	if len(name) <= limit {
		return name
	}
	sum := sha256.Sum256([]byte(name))
	tail := "-" + hex.EncodeToString(sum[:])[:hashLength] + "-" + role
	if len(tail) >= limit {
		return hex.EncodeToString(sum[:])[:min(limit, 2*sha256.Size)]
	}
	return strings.TrimRight(cluster[:limit-len(tail)], "-.") + tail
}

// ClusterHash returns a short hash of a Cluster's namespace and name. Annotations that record a cluster's identity
// include it, so that annotations copied from another cluster's manifest can be detected. clusterctl move does not
// change it.
func ClusterHash(cluster client.ObjectKey) string {
	return fmt.Sprintf("%.4x", sha256.Sum256([]byte(cluster.String())))
}

// The contract defines these Secret names, so they are never truncated.
const (
	suffixKubeconfig = "-kubeconfig"
	suffixJoinInfo   = "-k0s-join"
	suffixCA         = "-ca"
)

// KubeconfigName returns the name of the Secret that contains the cluster's admin kubeconfig.
func KubeconfigName(cluster string) string { return cluster + suffixKubeconfig }

// JoinInfoName returns the name of the Secret that contains the cluster's JoinInfo.
func JoinInfoName(cluster string) string { return cluster + suffixJoinInfo }

// CAName returns the name of the Secret that contains the cluster's CA.
func CAName(cluster string) string { return cluster + suffixCA }
