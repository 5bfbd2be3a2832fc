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
    # Recent versions of systemd-nspawn fail if the cgroup of PID 1 is outside their cgroup namespace.
    mount --bind "/proc/$$/cgroup" /proc/1/cgroup
    # In systemd's own hierarchies, the machine's root is the cgroup "payload", which systemd-nspawn moves it to.
    for dir in /sys/fs/cgroup/systemd /sys/fs/cgroup/unified; do
        [ -d "$dir" ] || continue
        mkdir -p "$dir/payload"
        set -- "--bind=$dir/payload:$dir" "$@"
    done
    # systemd 256 and later boot with cgroup v1 only on request.
    set -- --bind=/sys/fs/cgroup "$@" SYSTEMD_CGROUP_ENABLE_LEGACY_FORCE=1
fi

# Use a private /run/systemd, because systemd-nspawn leaves lock files there when it is killed.
mkdir -p /run/systemd
mount -t tmpfs -o mode=755 tmpfs /run/systemd

# Run the image's systemd-nspawn with the image's libraries, so that the host's version of systemd is irrelevant.
libraries=$LOWER/usr/lib/$(uname -m)-linux-gnu
exec "$libraries"/ld-linux-*.so.* --library-path "$libraries:$libraries/systemd" \
    "$LOWER/usr/bin/systemd-nspawn" --directory "$ROOT" "$@"
