#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Prepares a node container and starts systemd.
set -eu

# The container is privileged: keep systemd away from the host's devices. The kubelet needs shared mounts.
mount -o remount,bind,ro /sys
mount --make-rshared /

# Docker's resolver is on a loopback address, which CoreDNS would detect as a forwarding loop.
echo "nameserver $NAMESERVER" >/etc/resolv.conf

# Static pod network in place of kube-router: the node with address x.y.z.N has the pod subnet 10.244.N.0/24.
address=$(hostname -i)
for node in $(seq 2 254); do
    [ "$node" = "${address##*.}" ] || echo "route replace 10.244.$node.0/24 via ${address%.*}.$node"
done | ip -batch -
mkdir -p /etc/cni/net.d
sed "s|POD_SUBNET|10.244.${address##*.}.0/24|" /etc/cni/lab.conflist >/etc/cni/net.d/10-lab.conflist

exec /lib/systemd/systemd
