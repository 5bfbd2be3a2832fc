// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
	"github.com/k0smotron/k0smotron/shared/conditions"
)

// limitOf is how many bytes of user data a cloud takes, by the kind of its machines, and who says so. A Secret bounds all.
// EC2's limit of 16 KiB applies only if the AWSMachine disables Secrets Manager, which this controller cannot read.
func limitOf(infrastructure string) (limit int, by string) {
	switch infrastructure {
	case "HCloudMachine":
		return 32 << 10, "Hetzner Cloud takes"
	case "OpenStackMachine": // 64 KiB, encoded.
		return 48<<10 - 1, "OpenStack takes"
	case "AzureMachine", "AzureMachinePool":
		return 64<<10 - 1, "Azure takes"
	case "DOMachine":
		return 64 << 10, "DigitalOcean takes"
	case "GCPMachine", "GCPMachinePool":
		return 256 << 10, "Google Cloud takes"
	}
	return corev1.MaxSecretSize - 1024, "a Secret holds"
}

// checkSize spares a machine that would never get its data.
func checkSize(userData []byte, files []bootstrapdata.File, infrastructure string) error {
	limit, by := limitOf(infrastructure)
	if len(userData) <= limit {
		return nil
	}
	largest := files[0]
	for _, file := range files {
		if len(file.Content) > len(largest.Content) {
			largest = file
		}
	}
	return conditions.Waiting(bootstrapv1.UserDataTooLargeReason, fmt.Sprintf(
		"the bootstrap data has %d KiB, %s %d KiB: make spec.files smaller or let a command fetch them, "+
			"the largest is %s with %d KiB",
		len(userData)>>10, by, limit>>10, largest.Path, len(largest.Content)>>10), 0)
}
