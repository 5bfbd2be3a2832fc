// SPDX-License-Identifier: Apache-2.0

package bootstrapdata

import (
	"cmp"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
)

// Default locations.
const (
	// DefaultWorkingDir is the default of spec.workingDir.
	DefaultWorkingDir = "/etc/k0s"
	// DefaultDataDir is the default k0s data directory.
	DefaultDataDir = "/var/lib/k0s"
)

// UninitializedTaint prevents scheduling on a new Node. Cluster API removes it after copying the Machine's labels.
const UninitializedTaint = "node.cluster.x-k8s.io/uninitialized:NoSchedule"

// Script is the path of bootstrap.sh on the machine.
const Script = configDir + "/bootstrap.sh"

// Paths on the machine. The CRD schema prevents spec.files from overwriting the bootstrap files and state.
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

// ErrorAnnotation contains the failure message of a bootstrap step. The machine sets it on a CertificateSigningRequest
// before it has joined, and on its Node afterward.
const ErrorAnnotation = "k0smotron.io/bootstrap-error"

// Permissions of generated files.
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
