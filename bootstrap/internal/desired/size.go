// SPDX-License-Identifier: Apache-2.0

package desired

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/shared/conditions"
)

// sizeLimit returns the maximum size of user data in bytes for a kind of infrastructure machine, and the limit's source.
// EC2's limit of 16 KiB applies only if the AWSMachine disables Secrets Manager, which this controller cannot read.
func sizeLimit(infrastructureKind string) (limit int, source string) {
	switch infrastructureKind {
	case "HCloudMachine":
		return 32 << 10, "Hetzner Cloud"
	case "OpenStackMachine": // 64 KiB after base64 encoding.
		return 48<<10 - 1, "OpenStack"
	case "AzureMachine", "AzureMachinePool":
		return 64<<10 - 1, "Azure"
	case "DOMachine":
		return 64 << 10, "DigitalOcean"
	case "GCPMachine", "GCPMachinePool":
		return 256 << 10, "Google Cloud"
	}
	return corev1.MaxSecretSize - 1024, "Secret"
}

// checkSize rejects user data that is too large to be delivered to the machine.
func checkSize(userData []byte, files []bootstrapdata.File, infrastructureKind string) error {
	limit, source := sizeLimit(infrastructureKind)
	if len(userData) <= limit {
		return nil
	}
	largest := slices.MaxFunc(files, func(a, b bootstrapdata.File) int { return len(a.Content) - len(b.Content) })
	return conditions.Waiting(bootstrapv1.UserDataTooLargeReason, fmt.Sprintf(
		"the bootstrap data is %d KiB and exceeds the %s limit of %d KiB; "+
			"reduce spec.files or download large files in preK0sCommands (the largest file is %s, %d KiB)",
		len(userData)>>10, source, limit>>10, largest.Path, len(largest.Content)>>10), 0)
}
