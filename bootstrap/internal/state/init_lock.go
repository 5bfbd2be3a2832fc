// SPDX-License-Identifier: Apache-2.0

package state

// Keys of the init lock.
const (
	// InitLockMachineKey contains the name of the Machine that initializes the cluster, for information.
	InitLockMachineKey = "machine"
	// InitLockMachineUIDKey contains the UID of that Machine. A Machine that is recreated with the same name has an empty
	// disk, so the name alone does not identify the holder.
	InitLockMachineUIDKey = "machine-uid"
)

// InitLockName returns the name of the ConfigMap that ensures that only one Machine initializes the cluster. The
// bootstrap provider acquires this lock before creating the first controller's bootstrap data. The Cluster owns the
// lock, so the two are moved and deleted together.
func InitLockName(cluster string) string { return cluster + "-k0s-init" }
