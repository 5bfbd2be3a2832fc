# SPDX-License-Identifier: Apache-2.0
#
# Offline replacements for kindest/haproxy and kindest/node, based on the lab's machine image.
ARG BASE

FROM $BASE AS load-balancer
COPY haproxy.sh /usr/local/bin/haproxy
COPY haproxy.cfg /usr/local/etc/haproxy/

FROM $BASE AS node
ARG NAMESERVER
ENV container=docker NAMESERVER=$NAMESERVER
# Like kindest/node, the image does not run cloud-init, and runs its own containerd next to the one that k0s starts.
# The masked units would change the host's kernel settings or consoles.
RUN touch /etc/cloud/cloud-init.disabled && \
    echo 'runtime-endpoint: unix:///run/containerd/containerd.sock' >/etc/crictl.yaml && \
    systemctl enable containerd.service && \
    systemctl mask getty.target systemd-binfmt.service systemd-modules-load.service systemd-sysctl.service
COPY root /
COPY entrypoint.sh /usr/local/bin/entrypoint
STOPSIGNAL SIGRTMIN+3
ENTRYPOINT ["/usr/local/bin/entrypoint"]
