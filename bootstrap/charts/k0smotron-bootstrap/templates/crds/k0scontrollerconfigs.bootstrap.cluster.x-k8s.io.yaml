# SPDX-License-Identifier: Apache-2.0
# Generated from config/default by `make chart`. Do not edit.
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
    helm.sh/resource-policy: keep
  labels:
    cluster.x-k8s.io/provider: bootstrap-k0smotron
    cluster.x-k8s.io/v1beta2: v1beta2
    clusterctl.cluster.x-k8s.io: ""
  name: k0scontrollerconfigs.bootstrap.cluster.x-k8s.io
spec:
  group: bootstrap.cluster.x-k8s.io
  names:
    categories:
    - cluster-api
    kind: K0sControllerConfig
    listKind: K0sControllerConfigList
    plural: k0scontrollerconfigs
    shortNames:
    - k0scc
    singular: k0scontrollerconfig
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Cluster the machine belongs to
      jsonPath: .metadata.labels['cluster\.x-k8s\.io/cluster-name']
      name: Cluster
      type: string
    - description: Machine the config belongs to
      jsonPath: .metadata.ownerReferences[?(@.kind=="Machine")].name
      name: Machine
      type: string
    - description: Whether the controller creates the cluster or joins it
      jsonPath: .spec.role
      name: Role
      type: string
    - description: Name of the bootstrap data Secret
      jsonPath: .status.dataSecretName
      name: Data Secret
      type: string
    - description: Status of the Ready condition
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: Whether the config is paused
      jsonPath: .status.conditions[?(@.type=="Paused")].status
      name: Paused
      priority: 10
      type: string
    - description: Reason of the Ready condition
      jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      priority: 10
      type: string
    - description: Message of the Ready condition
      jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 10
      type: string
    - description: Time since the config was created
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - description: k0s version, if set in the config
      jsonPath: .spec.version
      name: Version
      type: string
    name: v1beta2
    schema:
      openAPIV3Schema:
        description: |-
          K0sControllerConfig bootstraps a Machine as a k0s controller. The provider generates user data that installs k0s and
          creates or joins the cluster, and keeps the join token valid until the machine has joined. K0sControlPlane creates one
          K0sControllerConfig for each of its Machines.
        properties:
          apiVersion:
            description: |-
              APIVersion defines the versioned schema of this representation of an object.
              Servers should convert recognized schemas to the latest internal value, and
              may reject unrecognized values.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#resources
            type: string
          kind:
            description: |-
              Kind is a string value representing the REST resource this object represents.
              Servers may infer this from the endpoint the client submits requests to.
              Cannot be updated.
              In CamelCase.
              More info: https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md#types-kinds
            type: string
          metadata:
            type: object
          spec:
            description: spec specifies how the machine is bootstrapped as a controller.
            properties:
              args:
                description: |-
                  args are additional flags for `k0s controller`, one per item, each in the form --flag or --flag=value.
                  The flags are not passed through a shell. Quotes around a whole value are removed, and only cloud-init instance data,
                  such as {{ "{{" }} ds.meta_data.local_ipv4 }}, is expanded.
                  With --enable-worker, which K0sControlPlane adds by default, the controller also registers a Node, and --labels and
                  --taints apply to that Node.
                items:
                  description: ControllerArg is a flag of `k0s controller`.
                  maxLength: 1024
                  minLength: 1
                  type: string
                  x-kubernetes-validations:
                  - message: each argument must be one line of the form --flag or
                      --flag=value; do not put the value in a separate item
                    rule: self.matches('^--[a-zA-Z][a-zA-Z0-9-]*(=[^\\n\\r]*)?$')
                  - message: templates may only reference cloud-init instance data;
                      use {{ "{{" }} ds.meta_data.name }} or {{ "{{" }} v1.name }}
                    rule: '!self.contains(''{{ "{{" }}'') || self.matches(''^([^{]|[{][^{]|[{][{]
                      *(ds|v1)[.][A-Za-z0-9_.]+ *[}][}])*$'')'
                  - message: the join token is set by k0smotron; remove --token-file
                      and --env=K0S_TOKEN
                    rule: self.split('=')[0] != '--token-file' && !self.startsWith('--env=K0S_TOKEN')
                  - message: --config is set by k0smotron; put the configuration in
                      the k0s field instead
                    rule: self.split('=')[0] != '--config'
                  - message: --enable-dynamic-config is always set by k0smotron; remove
                      the flag
                    rule: self.split('=')[0] != '--enable-dynamic-config'
                  - message: AUTOPILOT_HOSTNAME is set by k0smotron to the Machine
                      name, which identifies the controller; remove the variable
                    rule: '!self.startsWith(''--env=AUTOPILOT_HOSTNAME'')'
                  - message: --status-socket is not supported; remove the flag, because
                      k0s updates and status checks use the default socket
                    rule: self.split('=')[0] != '--status-socket'
                  - message: --single is not supported because the controller could
                      not be joined or replaced; use --enable-worker with --no-taints
                    rule: self.split('=')[0] != '--single'
                  - message: --force, --start and --init-only are reserved by k0smotron;
                      remove the flag
                    rule: '!(self.split(''='')[0] in [''--force'', ''--start'', ''--init-only''])'
                  - message: control-api cannot be disabled because controllers join
                      through it; remove it from --disable-components
                    rule: '!self.matches(''^--disable-components=(.*,)?control-api(,.*)?$'')'
                  - message: labels in the k0smotron.io domain are reserved; remove
                      them
                    rule: '!self.matches(''^--labels=(.*,)?[^a-z0-9.]?k0smotron[.]io/'')'
                  - message: use --labels instead of the kubelet's --node-labels
                    rule: '!(self.startsWith(''--kubelet-extra-args='') && self.contains(''--node-labels''))'
                  - message: use --taints instead of the kubelet's --register-with-taints
                    rule: '!(self.startsWith(''--kubelet-extra-args='') && self.contains(''--register-with-taints''))'
                  - message: --data-dir must be an absolute path without a trailing
                      slash
                    rule: self.split('=')[0] != '--data-dir' || self.matches('^--data-dir=(/[A-Za-z0-9_.-]+)+$')
                  - message: --labels must be a comma-separated list of valid labels
                      in the form key=value
                    rule: '!self.startsWith(''--labels='') || self.contains(''{{ "{{" }}'')
                      || self.matches(''^--labels=[\\x22\\x27]?( *(([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?(=([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?)?)?
                      *(,|[\\x22\\x27]?$))*$'')'
                  - message: the kubelet does not start with this kubernetes.io or
                      k8s.io label in --labels; set the label on the Machine instead.
                      Cluster API copies node-role.kubernetes.io/* and node-restriction.kubernetes.io/*
                      to the Node
                    rule: '!self.startsWith(''--labels='') || self.findAll(''[=,.
                      \\x22\\x27](kubernetes|k8s)[.]io/'').size() == self.findAll(''[=,.
                      \\x22\\x27](node|kubelet)[.]kubernetes[.]io/|[=, \\x22\\x27](kubernetes[.]io/(hostname|os|arch)|beta[.]kubernetes[.]io/(os|arch|instance-type)|(topology|failure-domain[.]beta)[.]kubernetes[.]io/(zone|region))='').size()'
                  - message: --taints must be a comma-separated list of key=value:effect
                      or key:effect, with the effect NoSchedule, PreferNoSchedule
                      or NoExecute
                    rule: '!self.startsWith(''--taints='') || self.contains(''{{ "{{" }}'')
                      || self.matches(''^--taints=[\\x22\\x27]?(([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?(=([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?)?:(NoSchedule|PreferNoSchedule|NoExecute)(,\\b|[\\x22\\x27]?$))*[\\x22\\x27]?$'')'
                maxItems: 32
                type: array
                x-kubernetes-list-type: atomic
                x-kubernetes-validations:
                - message: each flag except --env may be specified only once
                  rule: self.all(a, a.startsWith('--env=') || self.exists_one(b, b.split('=')[0]
                    == a.split('=')[0]))
              bootCommands:
                description: bootCommands run in order with sh, early in every boot.
                  A failed command does not stop the boot.
                items:
                  maxLength: 10240
                  minLength: 1
                  type: string
                maxItems: 100
                minItems: 1
                type: array
                x-kubernetes-list-type: atomic
              caBundle:
                description: caBundle contains CA certificates to add to the machine's
                  trust store, for example for a mirror or a proxy.
                minProperties: 1
                properties:
                  content:
                    description: content contains PEM-encoded CA certificates.
                    maxLength: 524288
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: content must contain PEM-encoded certificates
                      rule: self.contains('-----BEGIN CERTIFICATE-----')
                  contentFrom:
                    description: contentFrom references PEM-encoded CA certificates
                      in a Secret or ConfigMap in the config's namespace.
                    properties:
                      configMapRef:
                        description: configMapRef selects a key of a ConfigMap.
                        properties:
                          key:
                            description: key is the data key to read from the Secret
                              or ConfigMap.
                            maxLength: 253
                            minLength: 1
                            type: string
                            x-kubernetes-validations:
                            - message: key must contain only letters, digits, dashes,
                                underscores and dots
                              rule: self.matches('^[-._a-zA-Z0-9]+$')
                          name:
                            description: name is the name of the Secret or ConfigMap.
                            maxLength: 253
                            minLength: 1
                            type: string
                            x-kubernetes-validations:
                            - message: name must be a valid object name; use lowercase
                                letters, digits, dashes and dots
                              rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$')
                        required:
                        - key
                        - name
                        type: object
                      secretRef:
                        description: secretRef selects a key of a Secret.
                        properties:
                          key:
                            description: key is the data key to read from the Secret
                              or ConfigMap.
                            maxLength: 253
                            minLength: 1
                            type: string
                            x-kubernetes-validations:
                            - message: key must contain only letters, digits, dashes,
                                underscores and dots
                              rule: self.matches('^[-._a-zA-Z0-9]+$')
                          name:
                            description: name is the name of the Secret or ConfigMap.
                            maxLength: 253
                            minLength: 1
                            type: string
                            x-kubernetes-validations:
                            - message: name must be a valid object name; use lowercase
                                letters, digits, dashes and dots
                              rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$')
                        required:
                        - key
                        - name
                        type: object
                    type: object
                    x-kubernetes-validations:
                    - message: exactly one of secretRef and configMapRef must be set
                      rule: has(self.secretRef) != has(self.configMapRef)
                type: object
                x-kubernetes-validations:
                - message: exactly one of content and contentFrom must be set for
                    caBundle
                  rule: has(self.content) != has(self.contentFrom)
              customUserDataRef:
                description: customUserDataRef must not be set. Use provisioner.customUserDataRef
                  instead.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              diskSetup:
                description: diskSetup specifies the partitions and file systems to
                  create on the first boot, before k0s is installed.
                minProperties: 1
                properties:
                  filesystems:
                    description: filesystems are the file systems to create if they
                      do not exist.
                    items:
                      description: Filesystem is a file system on a disk or partition.
                      properties:
                        device:
                          description: device is the path of the disk, such as /dev/sdb.
                          maxLength: 256
                          minLength: 1
                          type: string
                          x-kubernetes-validations:
                          - message: device must be a path under /dev
                            rule: self.matches('^/dev/[A-Za-z0-9_./:-]+$')
                        extraOpts:
                          description: extraOpts are additional arguments for mkfs.
                          items:
                            maxLength: 256
                            minLength: 1
                            type: string
                          maxItems: 100
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: atomic
                        filesystem:
                          description: filesystem is the file system type, such as
                            ext4.
                          maxLength: 128
                          minLength: 1
                          type: string
                        label:
                          description: label is the file system label. Entries in
                            mounts can refer to it as LABEL=name.
                          maxLength: 512
                          minLength: 1
                          type: string
                        overwrite:
                          description: overwrite allows replacing an existing file
                            system, which destroys its data. Defaults to false.
                          type: boolean
                        partition:
                          description: |-
                            partition is the partition number, or "none" to use the whole disk. cloud-init also accepts "auto" and "any", which
                            reuse an existing file system. Defaults to "any" with cloud-init and to "none" with Ignition.
                          maxLength: 128
                          minLength: 1
                          type: string
                          x-kubernetes-validations:
                          - message: partition must be a number, none, auto or any
                            rule: self.matches('^([0-9]+|none|auto|any|auto[|]any)$')
                        replaceFS:
                          description: |-
                            replaceFS is the type of an existing file system to replace, such as ntfs on Azure temporary disks. It requires
                            cloud-init.
                          maxLength: 128
                          minLength: 1
                          type: string
                      required:
                      - device
                      - filesystem
                      type: object
                    maxItems: 100
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                  partitions:
                    description: partitions are the disks to partition.
                    items:
                      description: Partition specifies how a disk is partitioned.
                      properties:
                        device:
                          description: device is the path of the disk, such as /dev/sdb.
                          maxLength: 256
                          minLength: 1
                          type: string
                          x-kubernetes-validations:
                          - message: device must be a path under /dev
                            rule: self.matches('^/dev/[A-Za-z0-9_./:-]+$')
                        layout:
                          description: layout specifies whether to create one partition
                            that spans the disk. If false, the disk is not partitioned.
                          type: boolean
                        overwrite:
                          description: overwrite allows partitioning a disk that is
                            already in use, which destroys its data. Defaults to false.
                          type: boolean
                        tableType:
                          description: 'tableType is the partition table type: mbr
                            or gpt. Defaults to mbr. Ignition always uses gpt.'
                          enum:
                          - mbr
                          - gpt
                          type: string
                      required:
                      - device
                      - layout
                      type: object
                    maxItems: 100
                    minItems: 1
                    type: array
                    x-kubernetes-list-map-keys:
                    - device
                    x-kubernetes-list-type: map
                type: object
              downloadOptions:
                description: downloadOptions specifies how the downloaded k0s binary
                  is verified.
                minProperties: 1
                properties:
                  checksums:
                    description: |-
                      checksums are the SHA-256 checksums of the k0s binary, one per architecture. k0s is not installed if the checksum
                      differs or the machine's architecture is not listed. By default, an official release is verified against its
                      published checksum, and an http or https downloadURL is not verified.
                    items:
                      description: Checksum is the SHA-256 checksum of the k0s binary
                        for one architecture.
                      properties:
                        arch:
                          description: 'arch is the architecture of the machine: amd64,
                            arm64 or arm.'
                          enum:
                          - amd64
                          - arm64
                          - arm
                          type: string
                        sha256:
                          description: sha256 is the checksum of the k0s binary, as
                            64 lowercase hexadecimal digits.
                          maxLength: 64
                          minLength: 1
                          type: string
                          x-kubernetes-validations:
                          - message: sha256 must be 64 lowercase hexadecimal digits,
                              as printed by sha256sum
                            rule: self.matches('^[0-9a-f]{64}$')
                      required:
                      - arch
                      - sha256
                      type: object
                    maxItems: 3
                    minItems: 1
                    type: array
                    x-kubernetes-list-map-keys:
                    - arch
                    x-kubernetes-list-type: map
                type: object
              downloadURL:
                description: |-
                  downloadURL is the http, https or oci URL of the k0s binary. An oci URL has the form
                  oci://registry/repository@sha256:digest and refers to a blob, which is verified against the digest.
                  {version} is replaced with the URL-encoded k0s version, and {arch} with the machine's architecture (amd64, arm64 or arm).
                  Defaults to the official k0s release, which is verified against its published checksum.
                maxLength: 2048
                type: string
                x-kubernetes-validations:
                - message: downloadURL must start with http:// or https://, or have
                    the form oci://registry/repository@sha256:digest
                  rule: self.matches('^(https?://|$)') || self.matches('^oci://[^/@]+/[^@]+@sha256:[0-9a-f]{64}$')
                - message: downloadURL must not contain spaces, control characters
                    or non-ASCII characters; percent-encode them
                  rule: self.matches('^[!-~]*$')
                - message: downloadURL supports only the placeholders {version} and
                    {arch}
                  rule: '!self.replace(''{version}'', "").replace(''{arch}'', "").matches(''[{}]'')'
              files:
                description: files are written to the machine before preK0sCommands
                  run.
                items:
                  description: File is a file to write to the machine.
                  properties:
                    append:
                      description: append specifies whether to append the content
                        to an existing file instead of replacing the file. Defaults
                        to false.
                      type: boolean
                    content:
                      description: content is the inline content of the file. Exactly
                        one of content and contentFrom must be set.
                      maxLength: 524288
                      type: string
                    contentFrom:
                      description: |-
                        contentFrom references the content in a Secret or ConfigMap in the config's namespace.
                        The content is read when the bootstrap data is generated.
                      properties:
                        configMapRef:
                          description: configMapRef selects a key of a ConfigMap.
                          properties:
                            key:
                              description: key is the data key to read from the Secret
                                or ConfigMap.
                              maxLength: 253
                              minLength: 1
                              type: string
                              x-kubernetes-validations:
                              - message: key must contain only letters, digits, dashes,
                                  underscores and dots
                                rule: self.matches('^[-._a-zA-Z0-9]+$')
                            name:
                              description: name is the name of the Secret or ConfigMap.
                              maxLength: 253
                              minLength: 1
                              type: string
                              x-kubernetes-validations:
                              - message: name must be a valid object name; use lowercase
                                  letters, digits, dashes and dots
                                rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$')
                          required:
                          - key
                          - name
                          type: object
                        secretRef:
                          description: secretRef selects a key of a Secret.
                          properties:
                            key:
                              description: key is the data key to read from the Secret
                                or ConfigMap.
                              maxLength: 253
                              minLength: 1
                              type: string
                              x-kubernetes-validations:
                              - message: key must contain only letters, digits, dashes,
                                  underscores and dots
                                rule: self.matches('^[-._a-zA-Z0-9]+$')
                            name:
                              description: name is the name of the Secret or ConfigMap.
                              maxLength: 253
                              minLength: 1
                              type: string
                              x-kubernetes-validations:
                              - message: name must be a valid object name; use lowercase
                                  letters, digits, dashes and dots
                                rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$')
                          required:
                          - key
                          - name
                          type: object
                      type: object
                      x-kubernetes-validations:
                      - message: exactly one of secretRef and configMapRef must be
                          set
                        rule: has(self.secretRef) != has(self.configMapRef)
                    encoding:
                      description: |-
                        encoding is the encoding of the content: base64, gzip or gzip+base64. The file on the machine contains the decoded
                        content. Defaults to no encoding.
                      enum:
                      - base64
                      - gzip
                      - gzip+base64
                      type: string
                    owner:
                      description: owner is the owner of the file, in the form user
                        or user:group. Defaults to root:root.
                      maxLength: 65
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: owner must have the form user or user:group
                        rule: self.matches('^[a-z_][a-z0-9_-]*(:[a-z_][a-z0-9_-]*)?$')
                    path:
                      description: path is the absolute path of the file on the machine.
                      maxLength: 512
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: path must be the absolute path of a file
                        rule: self.startsWith('/') && !self.endsWith('/')
                      - message: path must not contain empty, '.' or '..' segments
                        rule: '!self.matches(''//|/[.]{1,2}(/|$)'')'
                      - message: path must contain only printable ASCII characters
                        rule: self.matches('^[ -~]*$')
                      - message: path is reserved by k0smotron; choose another path
                        rule: '!self.startsWith(''/etc/k0smotron/'') && !self.startsWith(''/var/lib/k0smotron/'')
                          && !self.startsWith(''/run/cluster-api/'') && !self.startsWith(''/run/k0smotron/'')
                          && !(self in [''/etc/systemd/system/k0smotron-bootstrap.service'',
                          ''/var/log/k0smotron-bootstrap.log''])'
                    permissions:
                      description: |-
                        permissions are the octal permissions of the file, such as 0640.
                        Defaults to 0600 for content from a Secret, and to 0644 otherwise.
                      maxLength: 64
                      type: string
                      x-kubernetes-validations:
                      - message: permissions must be three or four octal digits, such
                          as 0640
                        rule: self.matches('^([0-7]{3,4})?$')
                  required:
                  - path
                  type: object
                  x-kubernetes-validations:
                  - message: exactly one of content and contentFrom must be set for
                      a file
                    rule: has(self.content) != has(self.contentFrom)
                maxItems: 100
                type: array
                x-kubernetes-list-map-keys:
                - path
                x-kubernetes-list-type: map
              ignition:
                description: ignition must not be set. Use provisioner.ignition instead.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              imageBundles:
                description: |-
                  imageBundles are container image archives that the machine downloads and k0s imports at startup. Use them on
                  machines without access to a registry.
                items:
                  description: ImageBundle is an archive of container images.
                  properties:
                    sha256:
                      description: |-
                        sha256 is the checksum of the archive, as 64 lowercase hexadecimal digits. If it is unset, an http or https download
                        is not verified. An oci download is always verified against its digest.
                      maxLength: 64
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: sha256 must be 64 lowercase hexadecimal digits, as
                          printed by sha256sum
                        rule: self.matches('^[0-9a-f]{64}$')
                    url:
                      description: url is the http, https or oci URL of the archive.
                        As in downloadURL, {version} and {arch} are replaced.
                      maxLength: 2048
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: url must start with http:// or https://, or have
                          the form oci://registry/repository@sha256:digest
                        rule: self.matches('^https?://[!-~]+$') || self.matches('^oci://[^/@]+/[^@]+@sha256:[0-9a-f]{64}$')
                      - message: url must not contain spaces or placeholders other
                          than {version} and {arch}
                        rule: self.matches('^([!-z|~]|[{](version|arch)[}])*$')
                  required:
                  - url
                  type: object
                maxItems: 16
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - url
                x-kubernetes-list-type: map
              k0s:
                description: |-
                  k0s is the k0s ClusterConfig (apiVersion k0s.k0sproject.io/v1beta1). k0smotron adds per-machine values, such as the
                  etcd member name. With storage.type kine, the data source must be reachable from all controllers; SQLite and embedded
                  NATS are rejected because they store the data on one machine. Use kineDataSourceSecret if the data source contains a
                  password.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              k0sBuild:
                description: |-
                  k0sBuild is the k0s build number (N in vX.Y.Z+k0s.N) to use if the version does not include one. Use it with a
                  ClusterClass, where the topology version is a plain Kubernetes version. Defaults to 0.
                format: int32
                maximum: 9999
                minimum: 0
                type: integer
              k0sInstallDir:
                description: k0sInstallDir is the directory that contains the k0s
                  binary. Defaults to /usr/local/bin, or to /opt/bin on Flatcar.
                maxLength: 255
                type: string
                x-kubernetes-validations:
                - message: k0sInstallDir must be an absolute path without a trailing
                    slash; use only letters, digits, dots, dashes and underscores
                  rule: self.matches('^(/[A-Za-z0-9_.-]+)*$') && !self.matches('/[.]{1,2}(/|$)')
              kineDataSourceSecret:
                description: |-
                  kineDataSourceSecret selects a Secret key that contains the kine data source, such as
                  postgres://user:password@host:5432/database. It replaces spec.storage.kine.dataSource in the k0s field. Changing the
                  Secret does not affect existing machines.
                properties:
                  key:
                    description: key is the data key to read from the Secret or ConfigMap.
                    maxLength: 253
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: key must contain only letters, digits, dashes, underscores
                        and dots
                      rule: self.matches('^[-._a-zA-Z0-9]+$')
                  name:
                    description: name is the name of the Secret or ConfigMap.
                    maxLength: 253
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: name must be a valid object name; use lowercase letters,
                        digits, dashes and dots
                      rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$')
                required:
                - key
                - name
                type: object
              mounts:
                description: |-
                  mounts are the file systems to mount on every boot. Each item lists the fields of an /etc/fstab entry: the device (or
                  LABEL=name), the mount point, the file system type, and the options.
                items:
                  description: MountPoint lists the fields of an /etc/fstab entry.
                  items:
                    maxLength: 512
                    minLength: 1
                    type: string
                  maxItems: 6
                  minItems: 2
                  type: array
                  x-kubernetes-validations:
                  - message: the second item of a mount must be the absolute path
                      of the mount point
                    rule: self[1].startsWith('/')
                maxItems: 100
                minItems: 1
                type: array
                x-kubernetes-list-type: atomic
              nodeAddress:
                description: |-
                  nodeAddress selects the address of a machine with several network interfaces. It becomes the kubelet's --node-ip and,
                  on a controller, the address of the API server and the etcd member. By default, k0s uses the first interface.
                minProperties: 1
                properties:
                  cidr:
                    description: cidr selects the first global address in this range,
                      such as 10.0.0.0/24.
                    maxLength: 43
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: must be an IP range in CIDR notation, such as 10.0.0.0/24
                      rule: isCIDR(self)
                  interface:
                    description: interface selects the first global IPv4 address of
                      this network interface, such as eth1. For IPv6, use cidr.
                    maxLength: 15
                    minLength: 1
                    pattern: ^[A-Za-z0-9][A-Za-z0-9_.-]*$
                    type: string
                type: object
                x-kubernetes-validations:
                - message: interface and cidr are mutually exclusive; remove one of
                    them
                  rule: '!has(self.interface) || !has(self.cidr)'
              ntp:
                description: ntp configures time synchronization.
                minProperties: 1
                properties:
                  enabled:
                    description: enabled specifies whether to configure NTP. If false,
                      the machine image's settings are used. Defaults to true.
                    type: boolean
                  servers:
                    description: servers are the hostnames or IP addresses of the
                      NTP servers.
                    items:
                      maxLength: 253
                      minLength: 1
                      type: string
                    maxItems: 100
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                    x-kubernetes-validations:
                    - message: each NTP server must be a hostname or an IP address
                      rule: self.all(s, s.matches('^[A-Za-z0-9.:-]+$'))
                type: object
              postK0sCommands:
                description: postK0sCommands run in order after the machine has joined.
                  They are run and retried like preK0sCommands.
                items:
                  maxLength: 16384
                  type: string
                maxItems: 100
                type: array
                x-kubernetes-list-type: atomic
              postStartCommands:
                description: postStartCommands must not be set. Use postK0sCommands
                  instead.
                items:
                  maxLength: 524288
                  type: string
                maxItems: 1000
                type: array
                x-kubernetes-list-type: atomic
              preInstalledK0s:
                description: preInstalledK0s specifies that the machine image already
                  contains k0s, so k0s is not downloaded. Defaults to false.
                type: boolean
              preK0sCommands:
                description: |-
                  preK0sCommands run in order before k0s is downloaded and installed. Each command runs as a separate sh script, so
                  variables do not carry over. A failed command is retried, and a successful command is not run again.
                items:
                  maxLength: 16384
                  type: string
                maxItems: 100
                type: array
                x-kubernetes-list-type: atomic
              preStartCommands:
                description: preStartCommands must not be set. Use preK0sCommands
                  instead.
                items:
                  maxLength: 524288
                  type: string
                maxItems: 1000
                type: array
                x-kubernetes-list-type: atomic
              provisioner:
                description: provisioner selects the user data format (cloud-config
                  or Ignition) and specifies additional user data.
                properties:
                  customUserDataRef:
                    description: |-
                      customUserDataRef references additional user data: a cloud-config or a script, or for Ignition a config in JSON.
                      Lists in a cloud-config are appended to the generated lists; for other values the fields of this spec take precedence.
                      A script or runcmd runs once, before preK0sCommands.
                    properties:
                      configMapRef:
                        description: configMapRef selects a key of a ConfigMap.
                        properties:
                          key:
                            description: key is the data key to read from the Secret
                              or ConfigMap.
                            maxLength: 253
                            minLength: 1
                            type: string
                            x-kubernetes-validations:
                            - message: key must contain only letters, digits, dashes,
                                underscores and dots
                              rule: self.matches('^[-._a-zA-Z0-9]+$')
                          name:
                            description: name is the name of the Secret or ConfigMap.
                            maxLength: 253
                            minLength: 1
                            type: string
                            x-kubernetes-validations:
                            - message: name must be a valid object name; use lowercase
                                letters, digits, dashes and dots
                              rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$')
                        required:
                        - key
                        - name
                        type: object
                      secretRef:
                        description: secretRef selects a key of a Secret.
                        properties:
                          key:
                            description: key is the data key to read from the Secret
                              or ConfigMap.
                            maxLength: 253
                            minLength: 1
                            type: string
                            x-kubernetes-validations:
                            - message: key must contain only letters, digits, dashes,
                                underscores and dots
                              rule: self.matches('^[-._a-zA-Z0-9]+$')
                          name:
                            description: name is the name of the Secret or ConfigMap.
                            maxLength: 253
                            minLength: 1
                            type: string
                            x-kubernetes-validations:
                            - message: name must be a valid object name; use lowercase
                                letters, digits, dashes and dots
                              rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$')
                        required:
                        - key
                        - name
                        type: object
                    type: object
                    x-kubernetes-validations:
                    - message: exactly one of secretRef and configMapRef must be set
                      rule: has(self.secretRef) != has(self.configMapRef)
                  ignition:
                    description: ignition contains Ignition settings. It requires
                      type to be ignition.
                    minProperties: 1
                    properties:
                      additionalConfig:
                        description: additionalConfig is an Ignition config in JSON
                          that is merged into the generated config.
                        maxLength: 524288
                        type: string
                        x-kubernetes-validations:
                        - message: additionalConfig must be Ignition JSON; convert
                            a Butane config with `butane --strict config.bu` and use
                            the output
                          rule: self.matches('^($|[ \n\r\t]*[{])')
                      variant:
                        description: |-
                          variant is the operating system: flatcar, fcos, openshift, r4e or fiot. All variants except flatcar are treated as
                          Fedora CoreOS. Defaults to flatcar.
                        maxLength: 64
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: variant must be flatcar, fcos, openshift, r4e or
                            fiot
                          rule: self in ['flatcar', 'fcos', 'openshift', 'r4e', 'fiot']
                      version:
                        description: |-
                          version is the Butane specification version. It is accepted for compatibility and has no effect. The generated user
                          data works with Ignition 2.14 and later.
                        maxLength: 64
                        minLength: 1
                        type: string
                    type: object
                  platform:
                    description: platform is the operating system of the machine.
                      The default and only supported value is linux.
                    maxLength: 64
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: platform must be linux; Windows machines are not supported
                      rule: self == 'linux'
                  type:
                    description: |-
                      type is the user data format: cloud-config for cloud-init, or ignition for Flatcar and Fedora CoreOS.
                      Defaults to cloud-config.
                    maxLength: 64
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: type must be cloud-config or ignition; Windows machines
                        are not supported
                      rule: self in ['cloud-config', 'ignition']
                type: object
                x-kubernetes-validations:
                - message: the ignition field requires type ignition; set the type
                    or remove the field
                  rule: '!has(self.ignition) || has(self.type) && self.type == ''ignition'''
              proxy:
                description: |-
                  proxy is the HTTP proxy for downloading k0s, image bundles and container images. It is also set in the environment of
                  preK0sCommands and postK0sCommands. Traffic within the cluster does not use the proxy.
                minProperties: 1
                properties:
                  httpProxy:
                    description: httpProxy is the URL of the proxy for HTTP requests.
                    maxLength: 2048
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: must be a URL such as http://proxy.example.com:3128;
                        credentials are not allowed because the spec is not stored
                        as a Secret
                      rule: self.matches('^https?://[!-?A-~]+$')
                  httpsProxy:
                    description: httpsProxy is the URL of the proxy for HTTPS requests.
                    maxLength: 2048
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: must be a URL such as http://proxy.example.com:3128;
                        credentials are not allowed because the spec is not stored
                        as a Secret
                      rule: self.matches('^https?://[!-?A-~]+$')
                  noProxy:
                    description: noProxy lists the hosts, domains and networks that
                      bypass the proxy.
                    items:
                      maxLength: 253
                      minLength: 1
                      type: string
                    maxItems: 100
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                    x-kubernetes-validations:
                    - message: each noProxy item must be one host, domain or network,
                        without commas or spaces
                      rule: self.all(h, h.matches('^[!-+.-~-]+$'))
                type: object
              role:
                description: |-
                  role specifies whether the controller creates the cluster (First), joins it (Joining) or starts it from a
                  snapshot (Restoring).
                  It is required and immutable. K0sControlPlane sets it on the configs that it creates.
                enum:
                - First
                - Joining
                - Restoring
                type: string
                x-kubernetes-validations:
                - message: role is immutable; replace the Machine instead
                  rule: self == oldSelf
              secretMetadata:
                description: secretMetadata contains additional labels and annotations
                  for the bootstrap data Secret.
                properties:
                  annotations:
                    additionalProperties:
                      description: AnnotationValue is the value of an annotation.
                      maxLength: 65536
                      type: string
                    description: annotations are additional annotations for the bootstrap
                      data Secret.
                    maxProperties: 64
                    type: object
                    x-kubernetes-validations:
                    - message: annotation keys must be qualified names; use at most
                        63 letters, digits, dashes, underscores and dots, with an
                        optional prefix such as example.com/
                      rule: self.all(k, k.indexOf('/') <= 253 && k.matches('^([A-Za-z0-9]([-A-Za-z0-9]*[A-Za-z0-9])?([.][A-Za-z0-9]([-A-Za-z0-9]*[A-Za-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))
                    - message: annotations in the k0smotron.io domain are reserved;
                        remove them
                      rule: self.all(k, !k.matches('^([^/]*[.])?k0smotron[.]io/'))
                    - message: annotations must not exceed 255 KiB in total
                      rule: self.map(k, bytes(k).size() + bytes(self[k]).size()).sum()
                        <= 261120
                  labels:
                    additionalProperties:
                      description: LabelValue is the value of a label.
                      maxLength: 63
                      pattern: ^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$
                      type: string
                    description: labels are additional labels for the bootstrap data
                      Secret.
                    maxProperties: 64
                    type: object
                    x-kubernetes-validations:
                    - message: label keys must be qualified names; use at most 63
                        letters, digits, dashes, underscores and dots, with an optional
                        prefix such as example.com/
                      rule: self.all(k, k.indexOf('/') <= 253 && k.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))
                    - message: labels in the cluster.x-k8s.io and k0smotron.io domains
                        are reserved; remove them
                      rule: self.all(k, k.startsWith('clusterctl.cluster.x-k8s.io/')
                        || !k.matches('^([^/]*[.])?(cluster[.]x-k8s[.]io|k0smotron[.]io)/'))
                type: object
              secretsEncryption:
                description: secretsEncryption configures the API server with keys
                  from the Secret <cluster>-k0s-encryption. K0sControlPlane sets it.
                properties:
                  keys:
                    description: keys are the names of the keys that the API server
                      can read.
                    items:
                      maxLength: 32
                      minLength: 1
                      type: string
                    maxItems: 256
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                  writeKey:
                    description: writeKey is the key with which the API server writes.
                      Defaults to writing plain text.
                    maxLength: 32
                    minLength: 1
                    type: string
                required:
                - keys
                type: object
                x-kubernetes-validations:
                - message: secretsEncryption is immutable; replace the Machine instead
                  rule: self == oldSelf
                - message: writeKey must be one of keys
                  rule: '!has(self.writeKey) || self.writeKey in self.keys'
              tunneling:
                description: tunneling is not supported and must not be set. Controllers
                  must be able to reach each other directly.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              useSystemHostname:
                description: |-
                  useSystemHostname specifies whether the Node is named after the machine's hostname, which cloud providers usually
                  expect. If false, the Node is named after its Machine. Defaults to true. Instances of a MachinePool always use their hostname.
                type: boolean
              users:
                description: users are the user accounts to create. If any are specified,
                  cloud-init does not create the image's default user.
                items:
                  description: User is a user account on the machine.
                  properties:
                    gecos:
                      description: gecos is the user's full name.
                      maxLength: 256
                      minLength: 1
                      type: string
                    groups:
                      description: groups is a comma-separated list of supplementary
                        groups. With Ignition, the groups must already exist.
                      maxLength: 256
                      minLength: 1
                      type: string
                    homeDir:
                      description: homeDir is the user's home directory. Defaults
                        to /home/<name>.
                      maxLength: 256
                      minLength: 1
                      type: string
                    lockPassword:
                      description: lockPassword specifies whether password login is
                        disabled. Defaults to true.
                      type: boolean
                    name:
                      description: name is the user's login name.
                      maxLength: 32
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: name must be a valid user name; use lowercase letters,
                          digits, dashes and underscores, starting with a letter or
                          underscore
                        rule: self.matches('^[a-z_][a-z0-9_-]*$')
                    passwd:
                      description: |-
                        passwd is the password hash, as printed by `mkpasswd --method=SHA-512`. Password login also requires lockPassword to
                        be false.
                      maxLength: 256
                      minLength: 1
                      type: string
                    passwdFrom:
                      description: passwdFrom references the password hash in a Secret
                        in the config's namespace.
                      properties:
                        secret:
                          description: secret selects the Secret key that contains
                            the password hash.
                          properties:
                            key:
                              description: key is the data key to read from the Secret
                                or ConfigMap.
                              maxLength: 253
                              minLength: 1
                              type: string
                              x-kubernetes-validations:
                              - message: key must contain only letters, digits, dashes,
                                  underscores and dots
                                rule: self.matches('^[-._a-zA-Z0-9]+$')
                            name:
                              description: name is the name of the Secret or ConfigMap.
                              maxLength: 253
                              minLength: 1
                              type: string
                              x-kubernetes-validations:
                              - message: name must be a valid object name; use lowercase
                                  letters, digits, dashes and dots
                                rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$')
                          required:
                          - key
                          - name
                          type: object
                      required:
                      - secret
                      type: object
                    primaryGroup:
                      description: primaryGroup is the user's primary group. Defaults
                        to a group named after the user.
                      maxLength: 256
                      minLength: 1
                      type: string
                    shell:
                      description: shell is the login shell.
                      maxLength: 256
                      minLength: 1
                      type: string
                    sshAuthorizedKeys:
                      description: sshAuthorizedKeys are the SSH public keys that
                        may log in as this user.
                      items:
                        maxLength: 2048
                        minLength: 1
                        type: string
                      maxItems: 100
                      minItems: 1
                      type: array
                      x-kubernetes-list-type: atomic
                    sudo:
                      description: sudo is the user's sudoers rule, such as ALL=(ALL)
                        NOPASSWD:ALL.
                      maxLength: 256
                      minLength: 1
                      type: string
                  required:
                  - name
                  type: object
                  x-kubernetes-validations:
                  - message: passwd and passwdFrom are mutually exclusive; remove
                      one of them
                    rule: '!(has(self.passwd) && has(self.passwdFrom))'
                maxItems: 100
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              version:
                description: |-
                  version is the k0s version: vX.Y.Z, vX.Y.Z+k0s or vX.Y.Z+k0s.N.
                  If the build number N is omitted, k0sBuild is used. Defaults to the Machine's version.
                  If both versions are set, they may differ only in the build number.
                maxLength: 64
                type: string
                x-kubernetes-validations:
                - message: version must have the form vX.Y.Z, vX.Y.Z+k0s or vX.Y.Z+k0s.N;
                    for example, v1.36.3+k0s.2
                  rule: self.matches('^(v[0-9]+[.][0-9]+[.][0-9]+([+-]k0s([.][0-9]+)?)?)?$')
                - message: 'version is too old: use v1.35.5 or later, excluding v1.36.0'
                  rule: '!self.matches(''^v1[.]([0-9]|[12][0-9]|3[0-4]|35[.][0-4]|36[.]0)([.+-]|$)'')'
              workingDir:
                description: workingDir is the directory for the join token and k0s.yaml.
                  Defaults to /etc/k0s.
                maxLength: 255
                type: string
                x-kubernetes-validations:
                - message: workingDir must be an absolute path without a trailing
                    slash; use only letters, digits, dots, dashes and underscores
                  rule: self.matches('^(/[A-Za-z0-9_.-]+)*$') && !self.matches('/[.]{1,2}(/|$)')
            type: object
            x-kubernetes-validations:
            - fieldPath: .role
              message: role is required; use First for the machine that creates the
                cluster and Joining for all others
              rule: has(self.role)
            - message: files must not include k0s.yaml in workingDir (default /etc/k0s);
                move its content to the k0s field
              rule: '!has(self.files) || self.files.all(f, f.path != (has(self.workingDir)
                && self.workingDir.size() > 0 ? self.workingDir : ''/etc/k0s'') +
                ''/k0s.yaml'')'
            - message: preInstalledK0s and downloadURL are mutually exclusive; remove
                downloadURL if the machine image contains k0s
              rule: '!(has(self.preInstalledK0s) && self.preInstalledK0s && has(self.downloadURL)
                && self.downloadURL.size() > 0)'
            - message: preInstalledK0s and downloadOptions are mutually exclusive;
                remove downloadOptions if the machine image contains k0s
              rule: '!(has(self.preInstalledK0s) && self.preInstalledK0s && has(self.downloadOptions))'
            - message: k0sInstallDir must not be under /usr, which is read-only on
                Flatcar; remove the field to use /opt/bin
              rule: '!has(self.k0sInstallDir) || !self.k0sInstallDir.startsWith(''/usr/'')
                || !has(self.provisioner) || !has(self.provisioner.type) || self.provisioner.type
                != ''ignition'' || has(self.provisioner.ignition) && has(self.provisioner.ignition.variant)
                && self.provisioner.ignition.variant != ''flatcar'''
            - message: files must not include join-token in workingDir (default /etc/k0s);
                k0smotron writes that file, so choose another path
              rule: '!has(self.files) || self.files.all(f, f.path != (has(self.workingDir)
                && self.workingDir.size() > 0 ? self.workingDir : ''/etc/k0s'') +
                ''/join-token'')'
            - fieldPath: .tunneling
              message: tunneling is not supported; remove tunneling and ensure that
                controllers can reach each other directly
              rule: '!has(self.tunneling)'
            - fieldPath: .ignition
              message: this field has moved to provisioner.ignition; use that field
                and set provisioner.type to ignition
              rule: '!has(self.ignition)'
            - fieldPath: .customUserDataRef
              message: this field has moved to provisioner.customUserDataRef; use
                that field instead
              rule: '!has(self.customUserDataRef)'
            - fieldPath: .preStartCommands
              message: this field was renamed to preK0sCommands; use the new name
              rule: '!has(self.preStartCommands)'
            - fieldPath: .postStartCommands
              message: this field was renamed to postK0sCommands; use the new name
              rule: '!has(self.postStartCommands)'
            - message: Ignition does not support replaceFS or the partitions auto
                and any in diskSetup.filesystems; remove replaceFS and specify the
                partition number
              rule: '!has(self.provisioner) || !has(self.provisioner.type) || self.provisioner.type
                != ''ignition'' || !has(self.diskSetup) || !has(self.diskSetup.filesystems)
                || self.diskSetup.filesystems.all(f, !has(f.replaceFS) && (!has(f.partition)
                || !f.partition.startsWith(''a'')))'
          status:
            description: status is the observed state of the machine's bootstrap.
            minProperties: 1
            properties:
              conditions:
                description: |-
                  conditions describe the state of the machine's bootstrap. The types are Ready, DataSecretAvailable,
                  CertificatesAvailable, ControlPlaneJoinable and Paused.
                items:
                  description: Condition contains details for one aspect of the current
                    state of this API Resource.
                  properties:
                    lastTransitionTime:
                      description: |-
                        lastTransitionTime is the last time the condition transitioned from one status to another.
                        This should be when the underlying condition changed.  If that is not known, then using the time when the API field changed is acceptable.
                      format: date-time
                      type: string
                    message:
                      description: |-
                        message is a human readable message indicating details about the transition.
                        This may be an empty string.
                      maxLength: 32768
                      type: string
                    observedGeneration:
                      description: |-
                        observedGeneration represents the .metadata.generation that the condition was set based upon.
                        For instance, if .metadata.generation is currently 12, but the .status.conditions[x].observedGeneration is 9, the condition is out of date
                        with respect to the current state of the instance.
                      format: int64
                      minimum: 0
                      type: integer
                    reason:
                      description: |-
                        reason contains a programmatic identifier indicating the reason for the condition's last transition.
                        Producers of specific condition types may define expected values and meanings for this field,
                        and whether the values are considered a guaranteed API.
                        The value should be a CamelCase string.
                        This field may not be empty.
                      maxLength: 1024
                      minLength: 1
                      pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      type: string
                    status:
                      description: status of the condition, one of True, False, Unknown.
                      enum:
                      - "True"
                      - "False"
                      - Unknown
                      type: string
                    type:
                      description: type of condition in CamelCase or in foo.example.com/CamelCase.
                      maxLength: 316
                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      type: string
                  required:
                  - lastTransitionTime
                  - message
                  - reason
                  - status
                  - type
                  type: object
                maxItems: 32
                type: array
                x-kubernetes-list-map-keys:
                - type
                x-kubernetes-list-type: map
              dataSecretName:
                description: dataSecretName is the name of the Secret that contains
                  the bootstrap data.
                maxLength: 253
                minLength: 1
                type: string
              initialization:
                description: initialization reports to Cluster API whether the bootstrap
                  data exists, so that the machine can be provisioned.
                minProperties: 1
                properties:
                  dataSecretCreated:
                    description: dataSecretCreated is true once the bootstrap data
                      Secret has been created.
                    type: boolean
                type: object
              observedGeneration:
                description: observedGeneration is the generation of the spec that
                  the status describes.
                format: int64
                minimum: 1
                type: integer
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
