#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Imports the images of the management cluster and allows cgroup v1 before kind runs kubeadm. Workload nodes never run it.
set -eu

if [ "$1" = init ]; then
    until ctr version >/dev/null 2>&1; do sleep 1; done
    for archive in /kind/images/*.tar; do ctr --namespace k8s.io images import "$archive"; done
    sed -i 's/^kind: KubeletConfiguration$/&\nfailCgroupV1: false/' /kind/kubeadm.conf
fi
exec /usr/bin/kubeadm "$@"
