// SPDX-License-Identifier: Apache-2.0

// Package userdata encodes bootstrap data as cloud-config or Ignition. Each format configures the system,
// writes files to a staging directory and runs install.sh, which installs them once and starts the bootstrap unit.
// Staging keeps the output portable and prevents a repeated run from overwriting files that are in use.
//
// To add a format, add a file to this package and a case to Encode.
package userdata

import (
	"fmt"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
)

// Format is a user data format, as named in the "format" key of the bootstrap data Secret.
type Format string

const (
	// CloudConfig is read by cloud-init.
	CloudConfig Format = "cloud-config"
	// Ignition is read by Flatcar, Fedora CoreOS and related distributions.
	Ignition Format = "ignition"
)

// FormatOf returns the format that the provisioner selects.
func FormatOf(provisioner bootstrapv1.Provisioner) Format {
	if provisioner.Type == string(Ignition) {
		return Ignition
	}
	return CloudConfig
}

// Encode returns the user data. The output is deterministic. An error names the field that the format cannot express.
func Encode(data bootstrapdata.Data) ([]byte, error) {
	switch format := FormatOf(data.System.Provisioner); format {
	case CloudConfig:
		return encodeCloudConfig(data)
	case Ignition:
		return encodeIgnition(data)
	default:
		return nil, fmt.Errorf("spec.provisioner.type: %s is not supported", format)
	}
}
