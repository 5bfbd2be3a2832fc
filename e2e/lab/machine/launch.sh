#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Boots a machine by executing systemd-nspawn.
#
# The script joins the machine's cgroups and then re-executes itself in a new mount namespace, so that the overlay and
# cgroup mounts are removed even if the machine is killed. On a cgroup v1 host, it also creates a cgroup namespace
# rooted at the machine's cgroups.
#
# LOWER UPPER WORK   overlay directories: shared root file system, this machine's changes, work directory
# ROOT               mount point of the overlay
# ENTER              cgroup.procs files of the machine's cgroups
# HIERARCHIES        "<directory> <type> <options>" for each hierarchy to remount in the cgroup namespace, one per line;
#                    empty on a pure cgroup v2 host, where systemd-nspawn mounts the hierarchy
# Arguments          passed to systemd-nspawn
set -eu

if [ -z "${ENTERED:-}" ]; then
    for procs in $ENTER; do
        echo $$ > "$procs"
    done
    export ENTERED=1
    exec unshare --mount ${HIERARCHIES:+--cgroup} --propagation private -- sh "$0" "$@"
fi

mount -t overlay overlay -o "lowerdir=$LOWER,upperdir=$UPPER,workdir=$WORK" "$ROOT"

if [ -n "$HIERARCHIES" ]; then
    mount -t tmpfs -o mode=755 tmpfs /sys/fs/cgroup
    echo "$HIERARCHIES" | while read -r dir type options; do
        mkdir -p "/sys/fs/cgroup/$dir"
        mount -t "$type" -o "$options" cgroup "/sys/fs/cgroup/$dir"
    done
    set -- --bind=/sys/fs/cgroup "$@"
fi

# Use a private /run/systemd, because systemd-nspawn leaves lock files there when it is killed.
mkdir -p /run/systemd
mount -t tmpfs -o mode=755 tmpfs /run/systemd

exec systemd-nspawn --directory "$ROOT" "$@"
