// SPDX-License-Identifier: Apache-2.0

// Package pod implements the subcommands that run in the backup and check Jobs of a control plane on Machines. The
// manager uses their connection to etcd for [Access.Purge].
package pod

import (
	"github.com/k0smotron/k0smotron/shared/backup/steps"
	"github.com/k0smotron/k0smotron/shared/command"
)

// Commands returns the subcommands.
func Commands() command.Commands {
	return command.Commands{
		steps.ContainerMaintain: maintainCommand,
		steps.ContainerSnapshot: snapshotCommand,
		steps.ContainerVerify:   verifyCommand,
	}
}
