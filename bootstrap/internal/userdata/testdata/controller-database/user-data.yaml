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
      storage:
        kine:
          dataSource: postgres://k0s:secret@10.0.0.5:5432/tiger
        type: kine
- path: /etc/k0smotron/staging/6
  permissions: "0600"
  content: |
    -----BEGIN CERTIFICATE-----
    ZXhhbXBsZSBvZiBjYQ==
    -----END CERTIFICATE-----
- path: /etc/k0smotron/staging/7
  permissions: "0600"
  content: |
    -----BEGIN EC PRIVATE KEY-----
    ZXhhbXBsZSBvZiBjYQ==
    -----END EC PRIVATE KEY-----
- path: /etc/k0smotron/staging/8
  permissions: "0600"
  content: |
    -----BEGIN CERTIFICATE-----
    ZXhhbXBsZSBvZiBwcm94eQ==
    -----END CERTIFICATE-----
- path: /etc/k0smotron/staging/9
  permissions: "0600"
  content: |
    -----BEGIN EC PRIVATE KEY-----
    ZXhhbXBsZSBvZiBwcm94eQ==
    -----END EC PRIVATE KEY-----
- path: /etc/k0smotron/staging/10
  permissions: "0600"
  content: |
    -----BEGIN PUBLIC KEY-----
    ZXhhbXBsZSBvZiBzYQ==
    -----END PUBLIC KEY-----
- path: /etc/k0smotron/staging/11
  permissions: "0600"
  content: |
    -----BEGIN EC PRIVATE KEY-----
    ZXhhbXBsZSBvZiBzYQ==
    -----END EC PRIVATE KEY-----
- path: /etc/k0smotron/staging/manifest
  permissions: "0600"
  content: |
    9dec5152be1a58ad /var/lib/k0s
    1 generated packed 0700 - /etc/k0smotron/bootstrap.sh
    2 generated plain 0644 - /etc/systemd/system/k0smotron-bootstrap.service
    3 generated plain 0600 - /etc/k0smotron/parameters
    4 generated plain 0600 - /etc/k0smotron/k0s-arguments
    5 generated plain 0600 - /etc/k0s/k0s.yaml
    6 generated plain 0644 - /var/lib/k0s/pki/ca.crt
    7 generated plain 0600 - /var/lib/k0s/pki/ca.key
    8 generated plain 0644 - /var/lib/k0s/pki/front-proxy-ca.crt
    9 generated plain 0600 - /var/lib/k0s/pki/front-proxy-ca.key
    10 generated plain 0644 - /var/lib/k0s/pki/sa.pub
    11 generated plain 0600 - /var/lib/k0s/pki/sa.key
runcmd:
- sh /etc/k0smotron/install.sh
