# Custom user data without a cloud-config header, as written for k0sproject/k0smotron.
machine: {name: workers-x7k2p, version: v1.36.3}
join: {url: https://10.0.0.10:6443}
secrets:
  mine:
    user-data: |
      packages: [nfs-common]
      runcmd:
      - echo mine >/root/mine
      write_files:
      - {path: /etc/mine, content: "mine\n"}
spec:
  provisioner: {type: cloud-config, platform: linux, customUserDataRef: {secretRef: {name: mine, key: user-data}}}
  users: [{name: admin}]
