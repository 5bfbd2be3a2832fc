#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Sets up the pod network of a node container and runs kind's entrypoint.
set -eu

# Static pod network in place of kindnet and kube-router: the node with address x.y.z.N has the pod subnet 10.244.N.0/24.
address=$(hostname -i)
for node in $(seq 2 254); do
    [ "$node" = "${address##*.}" ] || echo "route replace 10.244.$node.0/24 via ${address%.*}.$node"
done | ip -batch -
mkdir -p /etc/cni/net.d
sed "s|POD_SUBNET|10.244.${address##*.}.0/24|" /etc/cni/lab.conflist >/etc/cni/net.d/10-lab.conflist

exec /usr/local/bin/entrypoint /sbin/init
