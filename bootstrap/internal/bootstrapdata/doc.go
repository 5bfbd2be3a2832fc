// SPDX-License-Identifier: Apache-2.0

// Package bootstrapdata builds the files that turn a machine into a k0s node. It performs no I/O. Package userdata
// encodes the result as cloud-config or Ignition.
//
// Every machine runs the same script, machine/bootstrap.sh. Per-machine values and the user's commands are separate
// files. User input is never interpolated into the script, which rules out shell injection.
//
//	/etc/k0smotron/bootstrap.sh             the script
//	/etc/k0smotron/parameters               name=value lines
//	/etc/k0smotron/k0s-arguments            k0s arguments, one per line
//	/etc/k0smotron/{pre,post}-k0s/NNN.sh    the user's commands
//	/etc/k0s/join-token                     the join token, deleted after the join
//	/etc/k0s/k0s.yaml                       the configuration of a controller
//	/var/lib/k0s/pki/                       the certificates of a controller
//	/var/lib/k0smotron/bootstrap/           one file per completed step
//	/var/lib/k0smotron/bootstrap.done       marks the bootstrap as complete
//	/run/k0smotron/first-start              permits a controller to start without etcd data
//
// A controller that starts without etcd data creates a cluster or joins as a new member, which must happen only once per
// machine. On disk, a first start looks the same as a start after data loss. The permit file is therefore in /run and
// disappears on reboot. A systemd drop-in starts k0s only if the permit file or etcd data exists.
package bootstrapdata
