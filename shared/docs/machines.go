// SPDX-License-Identifier: Apache-2.0

package docs

// Troubleshooting sections for control planes on Machines.
const (
	// MachinesDatabaseChanged explains how to confirm that an external database has moved.
	MachinesDatabaseChanged = BaseURL + "troubleshooting/machines/#database-changed"
	// MachinesNoMachinesLeft explains how to recover an initialized control plane that has no Machines.
	MachinesNoMachinesLeft = BaseURL + "troubleshooting/machines/#no-machines-left"
)
