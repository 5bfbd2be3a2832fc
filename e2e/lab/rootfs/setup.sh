#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Runs inside the new root file system, once, after the packages are configured.
set -eu

# k0s starts containerd itself. The timers would use CPU on idle machines.
for unit in containerd.service haproxy.service keepalived.service e2scrub_reap.service systemd-pstore.service \
    apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer e2scrub_all.timer fstrim.timer; do
    [ ! -e "/lib/systemd/system/$unit" ] || systemctl disable "$unit"
done
systemctl mask console-getty.service getty@tty1.service

# Link the container runtime into a directory where k0s finds it.
for program in /usr/bin/ctr /usr/bin/containerd /usr/bin/containerd-shim-runc-v2 /usr/sbin/runc; do
    ln -s "$program" /usr/local/bin/
done
mkdir -p /opt/cni/bin /etc/k0s/containerd.d /lib/modules /opt/lab
ln -s /usr/lib/cni/* /opt/cni/bin/

# Mount the lab's binaries into every container; see workerimages.WithLinkedBinaries.
ctr oci spec | python3 -c '
import json, sys
spec = json.load(sys.stdin)
del spec["process"]["rlimits"]
spec["mounts"].append({"destination": "/opt/lab", "source": "/opt/lab", "type": "bind", "options": ["rbind", "ro"]})
json.dump(spec, sys.stdout)
' > /etc/k0s/container.json

# These files are generated for each machine.
rm -f /etc/hostname /etc/resolv.conf /etc/machine-id
: > /etc/machine-id
rm -rf /var/cache/apt/archives/*.deb /var/lib/apt/lists/*
