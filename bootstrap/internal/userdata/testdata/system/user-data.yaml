#cloud-config
bootcmd:
- modprobe br_netfilter
- |-
  echo "{{ not a template }}" >/dev/console
disk_setup:
  /dev/vdb:
    layout: true
    overwrite: false
    table_type: gpt
fs_setup:
- device: /dev/vdb
  extra_opts:
  - -E
  - lazy_itable_init=1
  filesystem: ext4
  label: images
  partition: 1
mounts:
- - LABEL=images
  - /var/lib/k0s/containerd
  - ext4
  - defaults,noatime
ntp:
  servers:
  - ntp1.example.com
  - ntp2.example.com
users:
- gecos: Ada Min
  groups: sudo, adm
  homedir: /home/ada
  lock_passwd: false
  name: admin
  passwd: $6$salt$hash
  primary_group: staff
  shell: /bin/bash
  ssh_authorized_keys:
  - ssh-ed25519 AAAA ada@example.com
  sudo: ALL=(ALL) NOPASSWD:ALL
- name: guest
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
    3333333333333333333333333333333333333333333333333333333333333333 https://mirror.example.com/images-v1.36.3%2Bk0s.0-{arch}.tar
    - oci://registry.example.com/bundles/app@sha256:4444444444444444444444444444444444444444444444444444444444444444
- path: /etc/k0smotron/staging/4
  permissions: "0600"
  content: |
    -----BEGIN CERTIFICATE-----
    ZXhhbXBsZQ==
    -----END CERTIFICATE-----
- path: /etc/k0smotron/staging/5
  permissions: "0600"
  content: |
    machine=workers-x7k2p
    unit=k0sworker.service
    release=v1.36.3+k0s.0
    joined_file=/var/lib/k0s/kubelet.conf
    kubelet_conf=/var/lib/k0s/kubelet.conf
    token_file=/etc/machine/join-token
    binary=/usr/local/bin/k0s
    state_dir=/var/lib/k0smotron/bootstrap
    marker=/var/lib/k0smotron/bootstrap.done
    sentinel=/run/cluster-api/bootstrap-success.complete
    log=/var/log/k0smotron-bootstrap.log
    console=/dev/console
    images_dir=/var/lib/k0s/images
    ca_file=/etc/pki/ca-trust/source/anchors/k0smotron.crt
    ca_file=/etc/pki/trust/anchors/k0smotron.crt
    ca_file=/usr/local/share/ca-certificates/k0smotron.crt
    ca_file=/etc/ssl/certs/k0smotron.pem
    http_proxy=http://proxy.example.com:3128
    https_proxy=http://proxy.example.com:3128
    no_proxy=10.0.0.0/8,.example.com
    download_url=https://github.com/k0sproject/k0s/releases/download/v1.36.3%2Bk0s.0/k0s-v1.36.3%2Bk0s.0-{arch}
    checksums_url=https://github.com/k0sproject/k0s/releases/download/v1.36.3%2Bk0s.0/sha256sums.txt
    checksums_name=k0s-v1.36.3+k0s.0-{arch}
- path: /etc/k0smotron/staging/6
  permissions: "0600"
  content: |
    install
    worker
    --force
    --token-file=/etc/machine/join-token
    --labels=k0smotron.io/machine-name=workers-x7k2p
    --taints=node.cluster.x-k8s.io/uninitialized:NoSchedule
    --profile=gpu
    --env=CONTAINERD_HTTP_PROXY=http://proxy.example.com:3128
    --env=CONTAINERD_HTTPS_PROXY=http://proxy.example.com:3128
    --env=CONTAINERD_NO_PROXY=10.0.0.0/8,.example.com
    --env=AUTOPILOT_HOSTNAME=workers-x7k2p
    --kubelet-extra-args=--hostname-override=workers-x7k2p
- path: /etc/k0smotron/staging/7
  permissions: "0600"
  content: |
    <"apiVersion: v1\nclusters:\n- cluster:\n    certificate-authority-data: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tClpYaGhiWEJzWlE9PQotLS0tLUVORCBDRVJUSUZJQ0FURS0tLS0tCg==\n    server: https://10.0.0.10:6443\n  name: k0s\ncontexts:\n- context:\n    cluster: k0s\n    user: kubelet-bootstrap\n  name: k0s\ncurrent-context: k0s\nkind: Config\nusers:\n- name: kubelet-bootstrap\n  user:\n    token: abcdef.0123456789abcdef\n">
- path: /etc/k0smotron/staging/8
  permissions: "0600"
  content: |
    export A=b
- path: /etc/k0smotron/staging/9
  permissions: "0600"
  content: |
    10.0.0.5 mirror.example.com
- path: /etc/k0smotron/staging/10
  permissions: "0600"
  content: |
    encoded
- path: /etc/k0smotron/staging/manifest
  permissions: "0600"
  content: |
    4914279b13bba31d /var/lib/k0s
    1 generated packed 0700 - /etc/k0smotron/bootstrap.sh
    2 generated plain 0644 - /etc/systemd/system/k0smotron-bootstrap.service
    3 generated plain 0600 - /etc/k0smotron/image-bundles
    4 generated plain 0644 - /etc/k0smotron/ca-bundle.crt
    5 generated plain 0600 - /etc/k0smotron/parameters
    6 generated plain 0600 - /etc/k0smotron/k0s-arguments
    7 generated plain 0600 - /etc/machine/join-token
    8 write plain 0644 admin:staff /home/ada/.profile
    9 append plain 0644 - /etc/hosts
    10 write plain 0644 - /etc/encoded
runcmd:
- sh /etc/k0smotron/install.sh
