// SPDX-License-Identifier: Apache-2.0

// Package instance contains the values by which the manager and the pods distinguish a control plane from its copies.
// A copy has the same CAs and data, so neither of them is sufficient.
package instance

import (
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"slices"
	"strings"
)

// EnvPodUID is the environment variable with the UID of the pod, set by the kubelet.
const EnvPodUID = "POD_UID"

const (
	podSANSuffix = ".pod.k0smotron.invalid"
	// PodSANPlaceholder in the k0s configuration is replaced with the [PodSAN] when a pod starts.
	PodSANPlaceholder = "uid" + podSANSuffix

	// TunnelProtocol is the ALPN name that distinguishes the connections of node proxies from those of konnectivity agents.
	TunnelProtocol = "k0smotron-tunnel/1"

	// KineSocket is where k0s and the API server expect kine.
	KineSocket = "/run/k0s/kine/kine.sock:2379"
	// UnverifiedKineSocket is where kine listens. The health sidecar links KineSocket to it after checking the database.
	UnverifiedKineSocket = "/run/k0s/kine/unverified.sock"
	// KeyAdoptDatabase is the key in the identity Secret for the user's token to take over a kine database.
	KeyAdoptDatabase = "adopt-database"
)

// Hash returns 16 hexadecimal digits that identify text.
func Hash(text string) string { return fmt.Sprintf("%.8x", sha256.Sum256([]byte(text))) }

// AdoptionToken returns the token that takes over a kine database. location is the [Hash] of the database, and owner is
// empty if no cluster has claimed it.
func AdoptionToken(location, owner string) string { return Hash(location + " " + owner) }

// PodSAN returns the name that identifies a pod in the serving certificate of its API server.
func PodSAN(uid string) string { return uid + podSANSuffix }

// ServedByOtherPod reports whether a serving certificate names a pod whose UID is not in uids. A certificate that the
// user has provided names no pod.
func ServedByOtherPod(certificate *x509.Certificate, uids []string) bool {
	return slices.ContainsFunc(certificate.DNSNames, func(name string) bool {
		uid, found := strings.CutSuffix(name, podSANSuffix)
		return found && !slices.Contains(uids, uid)
	})
}
