# Operating system settings with cloud-init.
machine: {name: workers-x7k2p, version: v1.36.3+k0s}
join: {url: https://10.0.0.10:6443}
secrets:
  passwords: {admin: "$6$salt$hash\n"}
  mirror: {ca.crt: "-----BEGIN CERTIFICATE-----\nZXhhbXBsZQ==\n-----END CERTIFICATE-----\n"}
spec:
  users:
  - name: admin
    gecos: Ada Min
    groups: sudo, adm
    homeDir: /home/ada
    shell: /bin/bash
    primaryGroup: staff
    passwdFrom: {secret: {name: passwords, key: admin}}
    lockPassword: false
    sudo: ALL=(ALL) NOPASSWD:ALL
    sshAuthorizedKeys: [ssh-ed25519 AAAA ada@example.com]
  - {name: guest}
  ntp: {servers: [ntp1.example.com, ntp2.example.com]}
  diskSetup:
    partitions:
    - {device: /dev/vdb, layout: true, overwrite: false, tableType: gpt}
    filesystems:
    - {device: /dev/vdb, partition: "1", filesystem: ext4, label: images, extraOpts: [-E, "lazy_itable_init=1"]}
  mounts:
  - [LABEL=images, /var/lib/k0s/containerd, ext4, "defaults,noatime"]
  bootCommands:
  - modprobe br_netfilter
  - echo "{{ not a template }}" >/dev/console
  proxy: {httpProxy: "http://proxy.example.com:3128", httpsProxy: "http://proxy.example.com:3128", noProxy: [10.0.0.0/8, .example.com]}
  caBundle: {contentFrom: {secretRef: {name: mirror, key: ca.crt}}}
  workerProfile: gpu
  workingDir: /etc/machine
  useSystemHostname: false
  imageBundles:
  - {url: "https://mirror.example.com/images-{version}-{arch}.tar", sha256: "3333333333333333333333333333333333333333333333333333333333333333"}
  - {url: "oci://registry.example.com/bundles/app@sha256:4444444444444444444444444444444444444444444444444444444444444444"}
  files:
  - {path: /home/ada/.profile, owner: "admin:staff", content: "export A=b\n"}
  - {path: /etc/hosts, append: true, content: "10.0.0.5 mirror.example.com\n"}
  - {path: /etc/encoded, encoding: base64, content: "ZW5jb2RlZAo="}
