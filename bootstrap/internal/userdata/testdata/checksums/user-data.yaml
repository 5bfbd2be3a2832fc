#cloud-config
write_files:
- path: /etc/k0smotron/install.sh
  permissions: "0700"
  content: |
    <install.sh>
- path: /etc/k0smotron/staging/1
  permissions: "0600"
  content: |
    <bootstrap.sh>
- path: /etc/k0smotron/staging/2
  permissions: "0600"
  content: |
    # SPDX-License-Identifier: Apache-2.0

    [Unit]
    Description=Turn this machine into a k0s node
    Wants=network-online.target
    After=network-online.target
    StartLimitIntervalSec=0

    [Service]
    # Type=oneshot would block the boot, and rejects Restart= before systemd 244.
    Type=simple
    RemainAfterExit=yes
    Environment=HOME=/root
    ExecStart=/bin/sh /etc/k0smotron/bootstrap.sh
    Restart=on-failure
    RestartSec=10
    # Send SIGTERM only to the script, so it can record a command that reboots the machine.
    KillMode=mixed

    [Install]
    WantedBy=multi-user.target
- path: /etc/k0smotron/staging/3
  permissions: "0600"
  content: |
    machine=workers-x7k2p
    unit=k0sworker.service
    release=v1.35.7+k0s.0
    joined_file=/var/lib/k0s/kubelet.conf
    kubelet_conf=/var/lib/k0s/kubelet.conf
    token_file=/etc/k0s/join-token
    binary=/usr/local/bin/k0s
    state_dir=/var/lib/k0smotron/bootstrap
    marker=/var/lib/k0smotron/bootstrap.done
    sentinel=/run/cluster-api/bootstrap-success.complete
    log=/var/log/k0smotron-bootstrap.log
    console=/dev/console
    sha256_amd64=1111111111111111111111111111111111111111111111111111111111111111
    download_url=https://github.com/k0sproject/k0s/releases/download/v1.35.7%2Bk0s.0/k0s-v1.35.7%2Bk0s.0-{arch}
- path: /etc/k0smotron/staging/4
  permissions: "0600"
  content: |
    install
    worker
    --force
    --token-file=/etc/k0s/join-token
    --labels=k0smotron.io/machine-name=workers-x7k2p
    --taints=node.cluster.x-k8s.io/uninitialized:NoSchedule
- path: /etc/k0smotron/staging/5
  permissions: "0600"
  content: |
    <"apiVersion: v1\nclusters:\n- cluster:\n    certificate-authority-data: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tClpYaGhiWEJzWlE9PQotLS0tLUVORCBDRVJUSUZJQ0FURS0tLS0tCg==\n    server: https://10.0.0.10:6443\n  name: k0s\ncontexts:\n- context:\n    cluster: k0s\n    user: kubelet-bootstrap\n  name: k0s\ncurrent-context: k0s\nkind: Config\nusers:\n- name: kubelet-bootstrap\n  user:\n    token: abcdef.0123456789abcdef\n">
- path: /etc/k0smotron/staging/manifest
  permissions: "0600"
  content: |
    b63cdbd9b791910a /var/lib/k0s
    1 generated packed 0700 - /etc/k0smotron/bootstrap.sh
    2 generated plain 0644 - /etc/systemd/system/k0smotron-bootstrap.service
    3 generated plain 0600 - /etc/k0smotron/parameters
    4 generated plain 0600 - /etc/k0smotron/k0s-arguments
    5 generated plain 0600 - /etc/k0s/join-token
runcmd:
- sh /etc/k0smotron/install.sh
