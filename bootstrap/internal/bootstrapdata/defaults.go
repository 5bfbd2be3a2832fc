// SPDX-License-Identifier: Apache-2.0

package bootstrapdata

import (
	"cmp"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
)

// Where the k0s project publishes its releases. {version} and {arch} are
// filled in as in spec.downloadURL.
const (
	// ReleaseURL is the k0s binary.
	ReleaseURL = "https://github.com/k0sproject/k0s/releases/download/{version}/k0s-{version}-{arch}"
	// ChecksumsURL is the list of SHA-256 sums beside it.
	ChecksumsURL = "https://github.com/k0sproject/k0s/releases/download/{version}/sha256sums.txt"
	// DefaultWorkingDir is where the join token and k0s.yaml are when
	// spec.workingDir is unset.
	DefaultWorkingDir = "/etc/k0s"
	// DefaultDataDir is the data directory of k0s.
	DefaultDataDir = "/var/lib/k0s"
)

// UninitializedTaint keeps pods away until Cluster API has put the Machine's
// labels on the Node; Cluster API removes it.
const UninitializedTaint = "node.cluster.x-k8s.io/uninitialized:NoSchedule"

// Script turns the machine into a node. It is run by Unit.
const Script = configDir + "/bootstrap.sh"

// Paths on the machine. The schema of the configs keeps spec.files away from
// them.
const (
	configDir    = "/etc/k0smotron"
	unitDir      = "/etc/systemd/system"
	bundlesPath  = configDir + "/image-bundles"
	caBundlePath = configDir + "/ca-bundle.crt"
	permitPath   = "/run/k0smotron/first-start"
	stateDir     = "/var/lib/k0smotron/bootstrap"
	markerPath   = "/var/lib/k0smotron/bootstrap.done"
	sentinelPath = "/run/cluster-api/bootstrap-success.complete"
	logPath      = "/var/log/k0smotron-bootstrap.log"
)

// ErrorAnnotation is on a CertificateSigningRequest by which a machine reports
// why it does not join, and on its Node while a command fails after that; its
// value is a sentence for people.
const ErrorAnnotation = "k0smotron.io/bootstrap-error"

// Permissions of files whose owner did not wish for others.
const (
	secretMode     = "0600"
	publicMode     = "0644"
	executableMode = "0700"
)

func tokenPath(install bootstrapv1.InstallSpec) string { return workingDir(install) + "/join-token" }

func configPath(install bootstrapv1.InstallSpec) string { return workingDir(install) + "/k0s.yaml" }

func workingDir(install bootstrapv1.InstallSpec) string {
	return cmp.Or(install.WorkingDir, DefaultWorkingDir)
}
