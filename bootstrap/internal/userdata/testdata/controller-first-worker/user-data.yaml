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
    machine=tiger-x7k2p
    unit=k0scontroller.service
    release=v1.36.3+k0s.2
    check_status=yes
    pki_dir=/data/k0s/pki
    joined_file=/data/k0s/etcd/member/snap/db
    permit=/run/k0smotron/first-start
    api_server=https://10.0.0.10:6443
    kubelet_conf=/data/k0s/kubelet.conf
    binary=/opt/bin/k0s
    state_dir=/var/lib/k0smotron/bootstrap
    marker=/var/lib/k0smotron/bootstrap.done
    sentinel=/run/cluster-api/bootstrap-success.complete
    log=/var/log/k0smotron-bootstrap.log
    console=/dev/console
- path: /etc/k0smotron/staging/4
  permissions: "0600"
  content: |
    install
    controller
    --force
    --config=/etc/k0s/k0s.yaml
    --enable-dynamic-config
    --env=AUTOPILOT_HOSTNAME=tiger-x7k2p
    --labels=a=,k0smotron.io/machine-name=tiger-x7k2p,pool=control
    --enable-worker
    --no-taints
    --kubelet-extra-args=--node-ip=10.0.0.1 --v=2
    --data-dir=/data/k0s
    --env=HTTPS_PROXY=http://user:p$$'"`\@proxy:3128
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
            max-learners: "5"
            name: tiger-x7k2p
- path: /etc/k0smotron/staging/6
  permissions: "0600"
  content: |
    # SPDX-License-Identifier: Apache-2.0
    #
    # Without etcd data, k0s would create an empty cluster or join a second time.
    # Starting without data is allowed only during the initial bootstrap.
    [Unit]
    AssertPathExists=|/run/k0smotron/first-start
    AssertPathExists=|/data/k0s/etcd/member/snap/db
- path: /etc/k0smotron/staging/7
  permissions: "0600"
  content: |
    mount /dev/sdb /data/k0s/etcd
- path: /etc/k0smotron/staging/8
  permissions: "0600"
  content: |
    echo done > /tmp/post
- path: /etc/k0smotron/staging/9
  permissions: "0600"
  content: |
    -----BEGIN CERTIFICATE-----
    ZXhhbXBsZSBvZiBjYQ==
    -----END CERTIFICATE-----
- path: /etc/k0smotron/staging/10
  permissions: "0600"
  content: |
    -----BEGIN EC PRIVATE KEY-----
    ZXhhbXBsZSBvZiBjYQ==
    -----END EC PRIVATE KEY-----
- path: /etc/k0smotron/staging/11
  permissions: "0600"
  content: |
    -----BEGIN CERTIFICATE-----
    ZXhhbXBsZSBvZiBldGNk
    -----END CERTIFICATE-----
- path: /etc/k0smotron/staging/12
  permissions: "0600"
  content: |
    -----BEGIN EC PRIVATE KEY-----
    ZXhhbXBsZSBvZiBldGNk
    -----END EC PRIVATE KEY-----
- path: /etc/k0smotron/staging/13
  permissions: "0600"
  content: |
    -----BEGIN CERTIFICATE-----
    ZXhhbXBsZSBvZiBwcm94eQ==
    -----END CERTIFICATE-----
- path: /etc/k0smotron/staging/14
  permissions: "0600"
  content: |
    -----BEGIN EC PRIVATE KEY-----
    ZXhhbXBsZSBvZiBwcm94eQ==
    -----END EC PRIVATE KEY-----
- path: /etc/k0smotron/staging/15
  permissions: "0600"
  content: |
    -----BEGIN PUBLIC KEY-----
    ZXhhbXBsZSBvZiBzYQ==
    -----END PUBLIC KEY-----
- path: /etc/k0smotron/staging/16
  permissions: "0600"
  content: |
    -----BEGIN EC PRIVATE KEY-----
    ZXhhbXBsZSBvZiBzYQ==
    -----END EC PRIVATE KEY-----
- path: /etc/k0smotron/staging/17
  permissions: "0600"
  content: |
    plain
- path: /etc/k0smotron/staging/manifest
  permissions: "0600"
  content: |
    76bbbe4749795960 /data/k0s
    1 generated packed 0700 - /etc/k0smotron/bootstrap.sh
    2 generated plain 0644 - /etc/systemd/system/k0smotron-bootstrap.service
    3 generated plain 0600 - /etc/k0smotron/parameters
    4 generated plain 0600 - /etc/k0smotron/k0s-arguments
    5 generated plain 0600 - /etc/k0s/k0s.yaml
    6 generated plain 0644 - /etc/systemd/system/k0scontroller.service.d/k0smotron.conf
    7 generated plain 0700 - /etc/k0smotron/pre-k0s/001.sh
    8 generated plain 0700 - /etc/k0smotron/post-k0s/001.sh
    9 generated plain 0644 - /data/k0s/pki/ca.crt
    10 generated plain 0600 - /data/k0s/pki/ca.key
    11 generated plain 0644 - /data/k0s/pki/etcd/ca.crt
    12 generated plain 0600 - /data/k0s/pki/etcd/ca.key
    13 generated plain 0644 - /data/k0s/pki/front-proxy-ca.crt
    14 generated plain 0600 - /data/k0s/pki/front-proxy-ca.key
    15 generated plain 0644 - /data/k0s/pki/sa.pub
    16 generated plain 0600 - /data/k0s/pki/sa.key
    17 write plain 0644 - /etc/motd
runcmd:
- sh /etc/k0smotron/install.sh
