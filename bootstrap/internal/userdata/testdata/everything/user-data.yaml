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
    release=v1.36.3+k0s.2
    joined_file=/data/k0s/kubelet.conf
    kubelet_conf=/data/k0s/kubelet.conf
    token_file=/etc/k0s/join-token
    binary=/opt/bin/k0s
    state_dir=/var/lib/k0smotron/bootstrap
    marker=/var/lib/k0smotron/bootstrap.done
    sentinel=/run/cluster-api/bootstrap-success.complete
    log=/var/log/k0smotron-bootstrap.log
    console=/dev/console
    sha256_amd64=1111111111111111111111111111111111111111111111111111111111111111
    sha256_arm64=2222222222222222222222222222222222222222222222222222222222222222
    download_url=https://mirror.example.com/k0s/v1.36.3%2Bk0s.2/k0s-v1.36.3%2Bk0s.2-{arch}?v=v1.36.3%2Bk0s.2
- path: /etc/k0smotron/staging/4
  permissions: "0600"
  content: |
    install
    worker
    --force
    --token-file=/etc/k0s/join-token
    --labels=empty=,example.com/pool=gpu,k0smotron.io/machine-name=workers-x7k2p,zone=a
    --taints=node.cluster.x-k8s.io/uninitialized:NoSchedule,example.com/gpu=true:NoSchedule,dedicated:NoExecute
    --enable-cloud-provider
    --kubelet-extra-args=--node-ip=10.0.0.1 --v=2
    --data-dir=/data/k0s
    --env=HTTPS_PROXY=http://user:p$$'"`\@proxy:3128
- path: /etc/k0smotron/staging/5
  permissions: "0600"
  content: |
    <"apiVersion: v1\nclusters:\n- cluster:\n    certificate-authority-data: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tClpYaGhiWEJzWlE9PQotLS0tLUVORCBDRVJUSUZJQ0FURS0tLS0tCg==\n    server: https://[fd00::10]:30443\n  name: k0s\ncontexts:\n- context:\n    cluster: k0s\n    user: kubelet-bootstrap\n  name: k0s\ncurrent-context: k0s\nkind: Config\nusers:\n- name: kubelet-bootstrap\n  user:\n    token: abcdef.0123456789abcdef\n">
- path: /etc/k0smotron/staging/6
  permissions: "0600"
  content: |
    echo "asked for by the control plane"
- path: /etc/k0smotron/staging/7
  permissions: "0600"
  content: |
    modprobe br_netfilter
- path: /etc/k0smotron/staging/8
  permissions: "0600"
  content: |
    if [ "$(id -u)" = 0 ]; then
      echo 'it''s root'
    fi
- path: /etc/k0smotron/staging/9
  permissions: "0600"
  content: |
    echo done > /tmp/post
- path: /etc/k0smotron/staging/10
  permissions: "0600"
  content: |
    a certificate
- path: /etc/k0smotron/staging/11
  permissions: "0600"
  content: |
    frontend fe
- path: /etc/k0smotron/staging/12
  permissions: "0600"
  content: |
    plain
- path: /etc/k0smotron/staging/13
  permissions: "0600"
  content: |
    {{ not rendered }} {% nor this %} ${HOME} $(id)
- path: /etc/k0smotron/staging/14
  permissions: "0600"
  content: |
    <"für\nalle\n">
- path: /etc/k0smotron/staging/15
  permissions: "0600"
  content: |
    <"  two blanks\n\ttab\n\n\n">
- path: /etc/k0smotron/staging/16
  permissions: "0600"
  content: ""
- path: /etc/k0smotron/staging/17
  permissions: "0600"
  content: |-
    on
- path: /etc/k0smotron/staging/manifest
  permissions: "0600"
  content: |
    5296b7d21d1c123c /data/k0s
    1 generated packed 0700 - /etc/k0smotron/bootstrap.sh
    2 generated plain 0644 - /etc/systemd/system/k0smotron-bootstrap.service
    3 generated plain 0600 - /etc/k0smotron/parameters
    4 generated plain 0600 - /etc/k0smotron/k0s-arguments
    5 generated plain 0600 - /etc/k0s/join-token
    6 generated plain 0700 - /etc/k0smotron/pre-k0s/001.sh
    7 generated plain 0700 - /etc/k0smotron/pre-k0s/002.sh
    8 generated plain 0700 - /etc/k0smotron/pre-k0s/003.sh
    9 generated plain 0700 - /etc/k0smotron/post-k0s/001.sh
    10 generated plain 0600 - /etc/haproxy/certs/ca.crt
    11 generated plain 0640 - /etc/haproxy/haproxy.cfg
    12 write plain 0644 - /etc/motd
    13 write plain 0640 - /etc/{{ jinja }}
    14 write packed 0644 - /etc/umlaut
    15 write packed 0644 - /etc/leading-blanks
    16 write plain 0644 - /etc/empty
    17 write plain 0644 - /etc/yaml
runcmd:
- sh /etc/k0smotron/install.sh
