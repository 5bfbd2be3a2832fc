// SPDX-License-Identifier: Apache-2.0

package v1beta2

// Annotations that users set on a K0smotronControlPlane to request a one-time operation.
const (
	// RecoverFromAnnotation recovers etcd from one member and abandons the others. Its value is the name of the
	// surviving member's pod.
	RecoverFromAnnotation = "k0smotron.io/etcd-recover-from"
	// ReinitializeAnnotation replaces a cluster that has lost its data with an empty one. Its value identifies the lost
	// datastore, so it cannot affect a later one.
	ReinitializeAnnotation = "k0smotron.io/reinitialize"
	// AdoptDatabaseAnnotation takes over a kine database that contains data. Its value is a token for one database and
	// its current owner, so it cannot affect another database.
	AdoptDatabaseAnnotation = "k0smotron.io/adopt-database"
	// MoveAnnotation stops the control plane and prepares a move to another management cluster.
	MoveAnnotation = "k0smotron.io/move"
	// AdoptHostAnnotation makes the Cluster the owner of the objects on the remote host.
	AdoptHostAnnotation = "k0smotron.io/adopt-host"
	// AbandonHostAnnotation completes a deletion without cleaning up an unreachable remote host.
	AbandonHostAnnotation = "k0smotron.io/abandon-host"
	// SkipUpgradeBackupAnnotation lets the upgrade to one minor version, such as "v1.36", start without a backup.
	SkipUpgradeBackupAnnotation = "k0smotron.io/skip-upgrade-backup"
)

// MovedAwayAnnotation on an etcd PVC is the UID of the control plane that uploaded its data for a move. The provider sets
// it, and users remove it to start from that data again.
const MovedAwayAnnotation = "k0smotron.io/moved-away"
