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
    machine=tiger-9rcq4
    unit=k0scontroller.service
    release=v1.36.3+k0s.0
    check_status=yes
    pki_dir=/var/lib/k0s/pki
    joined_file=/var/lib/k0s/etcd/member/snap/db
    permit=/run/k0smotron/first-start
    api_server=https://10.0.0.10:6443
    kubelet_conf=/var/lib/k0s/kubelet.conf
    token_file=/etc/k0s/join-token
    binary=/usr/local/bin/k0s
    state_dir=/var/lib/k0smotron/bootstrap
    marker=/var/lib/k0smotron/bootstrap.done
    sentinel=/run/cluster-api/bootstrap-success.complete
    log=/var/log/k0smotron-bootstrap.log
    console=/dev/console
    download_url=https://github.com/k0sproject/k0s/releases/download/v1.36.3%2Bk0s.0/k0s-v1.36.3%2Bk0s.0-{arch}
    checksums_url=https://github.com/k0sproject/k0s/releases/download/v1.36.3%2Bk0s.0/sha256sums.txt
    checksums_name=k0s-v1.36.3+k0s.0-{arch}
- path: /etc/k0smotron/staging/4
  permissions: "0600"
  content: |
    install
    controller
    --force
    --config=/etc/k0s/k0s.yaml
    --enable-dynamic-config
    --env=AUTOPILOT_HOSTNAME=tiger-9rcq4
    --token-file=/etc/k0s/join-token
    --labels=k0smotron.io/machine-name=tiger-9rcq4
    --enable-worker
- path: /etc/k0smotron/staging/5
  permissions: "0600"
  content: |
    apiVersion: k0s.k0sproject.io/v1beta1
    kind: ClusterConfig
    metadata:
      name: k0s
    spec:
      api:
        externalAddress: 10.0.0.10
        sans:
        - 10.0.0.10
      network:
        clusterDomain: cluster.local
        podCIDR: 10.244.0.0/16
        serviceCIDR: 10.96.0.0/12
      storage:
        etcd:
          extraArgs:
            initial-cluster-state: existing
            max-learners: "5"
            name: tiger-9rcq4
- path: /etc/k0smotron/staging/6
  permissions: "0600"
  content: |
    <"apiVersion: v1\nclusters:\n- cluster:\n    certificate-authority-data: LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tClpYaGhiWEJzWlE9PQotLS0tLUVORCBDRVJUSUZJQ0FURS0tLS0tCg==\n    server: https://[fd00::11]:9443\n  name: k0s\ncontexts:\n- context:\n    cluster: k0s\n    user: controller-bootstrap\n  name: k0s\ncurrent-context: k0s\nkind: Config\nusers:\n- name: controller-bootstrap\n  user:\n    token: abcdef.0123456789abcdef\n">
- path: /etc/k0smotron/staging/7
  permissions: "0600"
  content: |
    # SPDX-License-Identifier: Apache-2.0
    #
    # Without etcd data, k0s would create an empty cluster or join a second time.
    # Starting without data is allowed only during the initial bootstrap.
    [Unit]
    AssertPathExists=|/run/k0smotron/first-start
    AssertPathExists=|/var/lib/k0s/etcd/member/snap/db
- path: /etc/k0smotron/staging/manifest
  permissions: "0600"
  content: |
    ce01684419dc1db2 /var/lib/k0s
    1 generated packed 0700 - /etc/k0smotron/bootstrap.sh
    2 generated plain 0644 - /etc/systemd/system/k0smotron-bootstrap.service
    3 generated plain 0600 - /etc/k0smotron/parameters
    4 generated plain 0600 - /etc/k0smotron/k0s-arguments
    5 generated plain 0600 - /etc/k0s/k0s.yaml
    6 generated plain 0600 - /etc/k0s/join-token
    7 generated plain 0644 - /etc/systemd/system/k0scontroller.service.d/k0smotron.conf
runcmd:
- sh /etc/k0smotron/install.sh
