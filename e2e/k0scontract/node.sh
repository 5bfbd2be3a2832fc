#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Sets up new namespaces as an isolated host and keeps them alive until it is killed.
#
#   node.sh <dir> <name> <address>
#
# The subdirectories etc, bin and data of <dir> are mounted at /etc, /usr/local/bin and /var/lib/k0s. As in a pod,
# everything else is read-only except /run and /tmp.
set -eu
dir=$1 name=$2 address=$3

mount --make-rprivate /
hostname "$name"
ip link set lo up
if ! ip link show eth0 >/dev/null 2>&1; then
	ip link add eth0 type veth peer name peer0
	ip addr add "$address/24" dev eth0
	ip link set peer0 up
	ip link set eth0 up
fi
mount --bind "$dir/etc" /etc
mount --bind "$dir/bin" /usr/local/bin
mount -t tmpfs tmpfs /var/lib
mkdir /var/lib/k0s
mount --bind "$dir/data" /var/lib/k0s
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /tmp
mkdir -p /run/systemd/system
mount -o remount,bind,ro /var/lib
mount -o remount,bind,ro /
: >/run/prepared
exec sleep infinity
