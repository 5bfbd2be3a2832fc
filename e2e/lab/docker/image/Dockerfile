# SPDX-License-Identifier: Apache-2.0
#
# Offline replacements for kindest/haproxy and kindest/node, based on the lab's machine image.
ARG BASE

FROM $BASE AS load-balancer
COPY haproxy.sh /usr/local/bin/haproxy
COPY haproxy.cfg /usr/local/etc/haproxy/

FROM $BASE AS node
ENV container=docker
# root contains the entrypoint and the systemd units of kind's base image, Kubernetes, and the image archives.
COPY root /
COPY entrypoint.sh /usr/local/bin/lab-entrypoint
COPY kubeadm.sh /usr/local/bin/kubeadm
# Like kindest/node, the image does not run cloud-init, and runs its own containerd next to the one that k0s starts.
# The masked units would change the host's kernel settings or consoles.
RUN touch /etc/cloud/cloud-init.disabled && \
    chmod +x /usr/local/bin/entrypoint /kind/bin/* && \
    mkdir -p /etc/kubernetes/manifests && \
    cp /etc/k0s/container.json /etc/containerd/cri-base.json && \
    sed -i 's/restrict_oom_score_adj = false/restrict_oom_score_adj = true/' /etc/containerd/config.toml && \
    systemctl enable containerd.service kubelet.service && \
    systemctl mask getty.target systemd-binfmt.service systemd-modules-load.service systemd-sysctl.service
STOPSIGNAL SIGRTMIN+3
ENTRYPOINT ["/usr/local/bin/lab-entrypoint"]
