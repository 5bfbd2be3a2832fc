# SPDX-License-Identifier: Apache-2.0
# A worker with all fields that can be combined. every_field_test.go lists the expected effects.
# mirror.example.com is reachable only through the proxy at ${MIRROR}.
apiVersion: bootstrap.cluster.x-k8s.io/v1beta2
kind: K0sWorkerConfigTemplate
metadata:
  name: fields-every
  namespace: default
spec:
  template:
    spec:
      version: v1.36.3+k0s
      k0sBuild: 2
      downloadURL: http://mirror.example.com/k0s-{version}-{arch}
      downloadOptions:
        checksums:
        - {arch: "${ARCH}", sha256: "${K0S_SHA256}"}
      imageBundles:
      - {url: "http://${MIRROR}/images-{version}-{arch}.tar", sha256: "${IMAGES_SHA256}"}
      k0sInstallDir: /opt/k0s
      workingDir: /srv/k0s
      useSystemHostname: false
      workerProfile: fields
      args:
      - --ignore-pre-flight-checks
      - --labels=example.com/born-as={{ v1.local_hostname }}
      - --kubelet-extra-args="--v=2"
      nodeLabels: {example.com/disk: fast}
      nodeTaints:
      - {key: example.com/busy, value: "yes", effect: PreferNoSchedule}
      secretMetadata:
        labels: {team: blue}
        annotations: {example.com/note: "every field"}
      provisioner:
        type: cloud-config
        platform: linux
        customUserDataRef: {secretRef: {name: fields-own, key: user-data}}
      users:
      - name: ada
        gecos: Ada Min
        groups: adm,lab
        homeDir: /srv/ada
        shell: /bin/sh
        passwd: $6$lab$ada
        primaryGroup: staff
        lockPassword: false
        sudo: ALL=(ALL) NOPASSWD:ALL
        sshAuthorizedKeys: [ssh-ed25519 AAAA ada@example.com]
      - name: ben
        lockPassword: false
        passwdFrom: {secret: {name: fields-own, key: password}}
      ntp:
        enabled: true
        servers: [time.example.com]
      diskSetup:
        filesystems:
        - device: /dev/lab-disk
          partition: none
          filesystem: ext4
          label: own
          overwrite: true
          extraOpts: [-U, 5c0f3f0e-7f1c-4b5e-9d0a-2f6d1f1f0a01]
      mounts:
      - [tmpfs, /srv/scratch, tmpfs, size=16m]
      bootCommands:
      # Lab machines are containers without disks, so create the file system in a file.
      - truncate --size=64M /dev/lab-disk
      proxy:
        httpProxy: http://${MIRROR}
        httpsProxy: http://${MIRROR}
        noProxy: ["${HOST}"]
      caBundle:
        content: ${AUTHORITY}
      files:
      - {path: /srv/ada/plain, content: "{{ .Values.mine }}\n", owner: "ada:staff", permissions: "0640"}
      - {path: /srv/packed, content: H4sIAAAAAAAAAytITM5OTeECAEPgQS8HAAAA, encoding: gzip+base64}
      - {path: /etc/hosts, content: "127.0.1.1 otter\n", append: true}
      - {path: /srv/secret, contentFrom: {secretRef: {name: fields-own, key: password}}}
      - {path: /srv/public, contentFrom: {configMapRef: {name: fields-own, key: note}}}
      preK0sCommands:
      - test ! -e /opt/k0s/k0s
      - curl --fail --silent --show-error --output /srv/fetched https://mirror.example.com/every-field.yaml
      postK0sCommands:
      - systemctl is-active k0sworker.service >/srv/after
---
apiVersion: v1
kind: Secret
metadata:
  name: fields-own
  namespace: default
stringData:
  password: $6$lab$ben
  user-data: |
    #cloud-config
    hostname: otter
    # The machine image has no NTP client. Make cloud-init write the configuration for Debian's default client anyway.
    ntp: {config: {check_exe: sh, packages: [], service_name: dbus}}
    runcmd:
    - echo mine >/srv/mine
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: fields-own
  namespace: default
data:
  note: "from a ConfigMap\n"
