// SPDX-License-Identifier: Apache-2.0

// Package userdata encodes bootstrap data for what reads it on the machine. Every format sets up the system,
// writes files to a staging directory and runs install.sh, which installs them once and starts the bootstrap unit.
// Staging keeps the output portable and prevents a repeated run from overwriting files that are in use.
//
// A new format is a file of its own here, and a case in Encode.
package userdata

import (
	"fmt"

	bootstrapv1 "github.com/k0smotron/k0smotron/bootstrap/api/v1beta2"
	"github.com/k0smotron/k0smotron/bootstrap/internal/bootstrapdata"
)

// Format is an encoding, by the name that Cluster API's contract has for it.
type Format string

const (
	// CloudConfig is read by cloud-init.
	CloudConfig Format = "cloud-config"
	// Ignition is read by Flatcar, Fedora CoreOS and their relatives.
	Ignition Format = "ignition"
)

// FormatOf is the format that the machine reads.
func FormatOf(provisioner bootstrapv1.Provisioner) Format {
	if provisioner.Type == string(Ignition) {
		return Ignition
	}
	return CloudConfig
}

// Encode returns the user data. Equal data gives equal bytes. An error names the field that the format cannot express.
func Encode(data bootstrapdata.Data) ([]byte, error) {
	switch format := FormatOf(data.System.Provisioner); format {
	case CloudConfig:
		return encodeCloudConfig(data)
	case Ignition:
		return encodeIgnition(data)
	default:
		return nil, fmt.Errorf("spec.provisioner.type: %s is not known", format)
	}
}
