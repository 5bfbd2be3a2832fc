// SPDX-License-Identifier: Apache-2.0

package docs

// Troubleshooting sections for control planes on Machines.
const (
	// MachinesDatabaseChanged explains how to confirm that an external database has moved.
	MachinesDatabaseChanged = BaseURL + "troubleshooting/machines/#database-changed"
	// MachinesNoMachinesLeft explains how to recover an initialized control plane that has no Machines.
	MachinesNoMachinesLeft = BaseURL + "troubleshooting/machines/#no-machines-left"
	// MachinesMissing explains how to recover controllers that are running without Machines.
	MachinesMissing = BaseURL + "disaster-recovery/#controllers-without-machines"
	// MachinesCopied explains how to remove or activate a copy of a control plane in another namespace.
	MachinesCopied = BaseURL + "disaster-recovery/#copies-of-a-cluster-on-machines"
	// MachinesRestore explains what to do if a restore does not complete.
	MachinesRestore = BaseURL + "machines/restore/#troubleshooting"
	// MachinesFencing explains how to stop controllers whose hosts outlive their Machines.
	MachinesFencing = BaseURL + "machines/restore/#manual-fencing"
	// MachinesDeletion explains how to delete, rename and recreate a K0sControlPlane.
	MachinesDeletion = BaseURL + "machines/deletion/#deleting-a-k0scontrolplane"
)
