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
  name: k0sworkerconfigtemplates.bootstrap.cluster.x-k8s.io
spec:
  group: bootstrap.cluster.x-k8s.io
  names:
    categories:
    - cluster-api
    kind: K0sWorkerConfigTemplate
    listKind: K0sWorkerConfigTemplateList
    plural: k0sworkerconfigtemplates
    shortNames:
    - k0swct
    singular: k0sworkerconfigtemplate
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: ClusterClass the template belongs to
      jsonPath: .metadata.ownerReferences[?(@.kind=="ClusterClass")].name
      name: ClusterClass
      type: string
    - description: Cluster the template belongs to
      jsonPath: .metadata.ownerReferences[?(@.kind=="Cluster")].name
      name: Cluster
      type: string
    - description: k0s version, if the template names one
      jsonPath: .spec.template.spec.version
      name: Version
      type: string
    - description: Time since the template was created
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1beta2
    schema:
      openAPIV3Schema:
        description: K0sWorkerConfigTemplate is what MachineDeployments, MachineSets
          and ClusterClasses make K0sWorkerConfigs from.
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
            description: spec holds the template.
            properties:
              template:
                description: 'template is what a K0sWorkerConfig is made from. Unset:
                  a worker of the Machine''s version without further wishes.'
                properties:
                  metadata:
                    description: metadata is given to the configs made from the template.
                      What Kubernetes would refuse on them is refused here.
                    properties:
                      annotations:
                        additionalProperties:
                          description: AnnotationValue is the value of an annotation.
                          maxLength: 65536
                          type: string
                        description: annotations of the objects.
                        maxProperties: 64
                        type: object
                        x-kubernetes-validations:
                        - message: the key of an annotation is a name of at most 63
                            letters, digits, dashes, underscores and dots, optionally
                            after a DNS name and a slash
                          rule: self.all(k, k.indexOf('/') <= 253 && k.matches('^([A-Za-z0-9]([-A-Za-z0-9]*[A-Za-z0-9])?([.][A-Za-z0-9]([-A-Za-z0-9]*[A-Za-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))
                        - message: annotations may have 256 KiB in all
                          rule: self.map(k, bytes(k).size() + bytes(self[k]).size()).sum()
                            <= 262144
                      finalizers:
                        description: 'finalizers are always refused: nobody would
                          remove them.'
                        items:
                          maxLength: 1024
                          type: string
                        maxItems: 1000
                        type: array
                        x-kubernetes-list-type: atomic
                      labels:
                        additionalProperties:
                          description: LabelValue is the value of a label.
                          maxLength: 63
                          pattern: ^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$
                          type: string
                        description: labels of the objects.
                        maxProperties: 64
                        type: object
                        x-kubernetes-validations:
                        - message: the key of a label is a name of at most 63 letters,
                            digits, dashes, underscores and dots, optionally after
                            a DNS name and a slash
                          rule: self.all(k, k.indexOf('/') <= 253 && k.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))
                      name:
                        description: 'name is always refused: an object is named after
                          its Machine.'
                        maxLength: 1024
                        minLength: 1
                        type: string
                      namespace:
                        description: 'namespace is always refused: it is that of the
                          template.'
                        maxLength: 1024
                        minLength: 1
                        type: string
                    type: object
                    x-kubernetes-validations:
                    - message: 'a template gives labels and annotations alone: remove
                        name, namespace and finalizers'
                      rule: '!has(self.name) && !has(self.namespace) && !has(self.finalizers)'
                  spec:
                    description: spec is the spec of the configs made from the template.
                      A change takes effect for machines made afterwards.
                    properties:
                      args:
                        description: |-
                          args are additional flags for `k0s worker`, one per item, each in the form --flag or --flag=value.
                          No shell sees them: quotation marks around a whole value are taken off, as a shell would, and nothing is expanded but
                          instance data of cloud-init, such as {{ "{{" }} ds.meta_data.local_ipv4 }}.
                        items:
                          description: WorkerArg is a flag of `k0s worker`.
                          maxLength: 1024
                          minLength: 1
                          type: string
                          x-kubernetes-validations:
                          - message: an argument has the form --flag or --flag=value,
                              on one line; write the value after an equals sign, not
                              as an item of its own
                            rule: self.matches('^--[a-zA-Z][a-zA-Z0-9-]*(=[^\\n\\r]*)?$')
                          - message: instance data of cloud-init is written as {{ "{{" }}
                              ds.meta_data.name }} or {{ "{{" }} v1.name }}, and nothing else
                              is filled in
                            rule: '!self.contains(''{{ "{{" }}'') || self.matches(''^([^{]|[{][^{]|[{][{]
                              *(ds|v1)[.][A-Za-z0-9_.]+ *[}][}])*$'')'
                          - message: the join token is set by k0smotron
                            rule: self.split('=')[0] != '--token-file' && !self.startsWith('--env=K0S_TOKEN')
                          - message: labels of k0smotron.io are set by k0smotron itself
                            rule: '!self.matches(''^--labels=(.*,)?k0smotron[.]io/'')'
                          - message: --force and --start are decided by k0smotron
                            rule: '!(self.split(''='')[0] in [''--force'', ''--start''])'
                          - message: use spec.nodeLabels instead of the kubelet's
                              --node-labels
                            rule: '!(self.startsWith(''--kubelet-extra-args='') &&
                              self.contains(''--node-labels''))'
                          - message: use spec.nodeTaints instead of the kubelet's
                              --register-with-taints
                            rule: '!(self.startsWith(''--kubelet-extra-args='') &&
                              self.contains(''--register-with-taints''))'
                          - message: --data-dir needs an absolute path without a slash
                              at its end
                            rule: self.split('=')[0] != '--data-dir' || self.matches('^--data-dir=(/[A-Za-z0-9_.-]+)+$')
                        maxItems: 32
                        type: array
                        x-kubernetes-list-type: atomic
                        x-kubernetes-validations:
                        - message: every flag may occur only once (except --env)
                          rule: self.all(a, a.startsWith('--env=') || self.exists_one(b,
                            b.split('=')[0] == a.split('=')[0]))
                      bootCommands:
                        description: bootCommands run for sh at every boot, in order
                          and before anything else. A machine goes on when one fails.
                        items:
                          maxLength: 10240
                          minLength: 1
                          type: string
                        maxItems: 100
                        minItems: 1
                        type: array
                        x-kubernetes-list-type: atomic
                      caBundle:
                        description: caBundle holds certificate authorities that the
                          machine trusts besides its own, such as that of a mirror
                          or proxy.
                        minProperties: 1
                        properties:
                          content:
                            description: content are certificates in PEM.
                            maxLength: 524288
                            minLength: 1
                            type: string
                            x-kubernetes-validations:
                            - message: content of caBundle holds certificates in PEM
                              rule: self.contains('-----BEGIN CERTIFICATE-----')
                          contentFrom:
                            description: contentFrom takes them from a Secret or ConfigMap
                              in the namespace of the config.
                            properties:
                              configMapRef:
                                description: configMapRef names a key of a ConfigMap.
                                properties:
                                  key:
                                    description: key in its data.
                                    maxLength: 253
                                    minLength: 1
                                    type: string
                                    x-kubernetes-validations:
                                    - message: key must be made of letters, digits,
                                        dashes, underscores and dots
                                      rule: self.matches('^[-._a-zA-Z0-9]+$')
                                  name:
                                    description: name of the Secret or ConfigMap.
                                    maxLength: 253
                                    minLength: 1
                                    type: string
                                    x-kubernetes-validations:
                                    - message: 'name must be the name of an object:
                                        lower-case letters, digits, dashes and dots'
                                      rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                required:
                                - key
                                - name
                                type: object
                              secretRef:
                                description: secretRef names a key of a Secret.
                                properties:
                                  key:
                                    description: key in its data.
                                    maxLength: 253
                                    minLength: 1
                                    type: string
                                    x-kubernetes-validations:
                                    - message: key must be made of letters, digits,
                                        dashes, underscores and dots
                                      rule: self.matches('^[-._a-zA-Z0-9]+$')
                                  name:
                                    description: name of the Secret or ConfigMap.
                                    maxLength: 253
                                    minLength: 1
                                    type: string
                                    x-kubernetes-validations:
                                    - message: 'name must be the name of an object:
                                        lower-case letters, digits, dashes and dots'
                                      rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                required:
                                - key
                                - name
                                type: object
                            type: object
                            x-kubernetes-validations:
                            - message: write exactly one of secretRef and configMapRef
                              rule: has(self.secretRef) != has(self.configMapRef)
                        type: object
                        x-kubernetes-validations:
                        - message: caBundle has exactly one of content and contentFrom
                          rule: has(self.content) != has(self.contentFrom)
                      customUserDataRef:
                        description: 'customUserDataRef is always refused: it is provisioner.customUserDataRef.'
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      diskSetup:
                        description: diskSetup makes partitions and file systems,
                          once, before anything else runs.
                        minProperties: 1
                        properties:
                          filesystems:
                            description: filesystems are made, where they are not
                              there yet.
                            items:
                              description: Filesystem is a file system on a disk or
                                partition.
                              properties:
                                device:
                                  description: device is the disk, such as /dev/sdb.
                                  maxLength: 256
                                  minLength: 1
                                  type: string
                                  x-kubernetes-validations:
                                  - message: device is the path of a disk below /dev
                                    rule: self.matches('^/dev/[A-Za-z0-9_./:-]+$')
                                extraOpts:
                                  description: extraOpts are further arguments of
                                    mkfs.
                                  items:
                                    maxLength: 256
                                    minLength: 1
                                    type: string
                                  maxItems: 100
                                  minItems: 1
                                  type: array
                                  x-kubernetes-list-type: atomic
                                filesystem:
                                  description: filesystem is its type, such as ext4.
                                  maxLength: 128
                                  minLength: 1
                                  type: string
                                label:
                                  description: label is its name, by which mounts
                                    find it.
                                  maxLength: 512
                                  minLength: 1
                                  type: string
                                overwrite:
                                  description: overwrite is true where a file system
                                    that is there may be lost.
                                  type: boolean
                                partition:
                                  description: |-
                                    partition is the number of the partition, or none for the disk itself. For cloud-init it may also be auto or any: then
                                    a file system that is there stays. Unset: any for cloud-init, none for Ignition.
                                  maxLength: 128
                                  minLength: 1
                                  type: string
                                  x-kubernetes-validations:
                                  - message: partition is a number, none, auto or
                                      any
                                    rule: self.matches('^([0-9]+|none|auto|any|auto[|]any)$')
                                replaceFS:
                                  description: replaceFS is the type of a file system
                                    that is replaced, for the temporary disks of Azure;
                                    for cloud-init alone.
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
                            description: partitions are the disks that are partitioned.
                            items:
                              description: Partition says how a disk is partitioned.
                              properties:
                                device:
                                  description: device is the disk, such as /dev/sdb.
                                  maxLength: 256
                                  minLength: 1
                                  type: string
                                  x-kubernetes-validations:
                                  - message: device is the path of a disk below /dev
                                    rule: self.matches('^/dev/[A-Za-z0-9_./:-]+$')
                                layout:
                                  description: layout is true for one partition on
                                    the whole disk, and false for a disk that stays
                                    as it is.
                                  type: boolean
                                overwrite:
                                  description: 'overwrite is true where what is on
                                    the disk may be lost. Unset: a disk that is in
                                    use stays as it is.'
                                  type: boolean
                                tableType:
                                  description: 'tableType is mbr or gpt. Unset: mbr.
                                    Ignition always makes gpt.'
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
                        description: downloadOptions says how the download is checked.
                        minProperties: 1
                        properties:
                          checksums:
                            description: |-
                              checksums are the SHA-256 sums of the k0s binary, one per architecture. The machine installs nothing else;
                              a machine of an architecture that is not listed installs nothing at all.
                              Unset: with downloadURL the download is not checked, without it the published checksum is used.
                            items:
                              description: Checksum is the SHA-256 sum of the k0s
                                binary for one architecture.
                              properties:
                                arch:
                                  description: 'arch is the architecture of the machine:
                                    amd64, arm64 or arm.'
                                  enum:
                                  - amd64
                                  - arm64
                                  - arm
                                  type: string
                                sha256:
                                  description: sha256 is the sum as 64 hexadecimal
                                    digits in lower case.
                                  maxLength: 64
                                  minLength: 1
                                  type: string
                                  x-kubernetes-validations:
                                  - message: sha256 is 64 hexadecimal digits in lower
                                      case, as sha256sum prints them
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
                          downloadURL is where the machine fetches the k0s binary: http, https, or oci://registry/repository@sha256:digest for
                          a blob in a registry, which is checked against its digest. {version} stands for the exact k0s release (URL-encoded)
                          and {arch} for the machine's architecture: amd64, arm64 or arm.
                          Unset: the release of the k0s project, checked against the checksums published with it.
                        maxLength: 2048
                        type: string
                        x-kubernetes-validations:
                        - message: downloadURL must begin with http:// or https://,
                            or have the form oci://registry/repository@sha256:digest
                          rule: self.matches('^(https?://|$)') || self.matches('^oci://[^/@]+/[^@]+@sha256:[0-9a-f]{64}$')
                        - message: 'downloadURL must not contain blanks, control characters
                            or characters outside of ASCII: percent-encode them'
                          rule: self.matches('^[!-~]*$')
                        - message: downloadURL knows the placeholders {version} and
                            {arch} only
                          rule: '!self.replace(''{version}'', "").replace(''{arch}'',
                            "").matches(''[{}]'')'
                      files:
                        description: files are written to the machine before anything
                          runs.
                        items:
                          description: File is a file on the machine.
                          properties:
                            append:
                              description: append is true where the content is added
                                to a file that the machine image has.
                              type: boolean
                            content:
                              description: content is the text of the file.
                              maxLength: 524288
                              type: string
                            contentFrom:
                              description: |-
                                contentFrom takes the content from a Secret or ConfigMap in the namespace of the config.
                                It is read once, when the bootstrap data is made.
                              properties:
                                configMapRef:
                                  description: configMapRef names a key of a ConfigMap.
                                  properties:
                                    key:
                                      description: key in its data.
                                      maxLength: 253
                                      minLength: 1
                                      type: string
                                      x-kubernetes-validations:
                                      - message: key must be made of letters, digits,
                                          dashes, underscores and dots
                                        rule: self.matches('^[-._a-zA-Z0-9]+$')
                                    name:
                                      description: name of the Secret or ConfigMap.
                                      maxLength: 253
                                      minLength: 1
                                      type: string
                                      x-kubernetes-validations:
                                      - message: 'name must be the name of an object:
                                          lower-case letters, digits, dashes and dots'
                                        rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                  required:
                                  - key
                                  - name
                                  type: object
                                secretRef:
                                  description: secretRef names a key of a Secret.
                                  properties:
                                    key:
                                      description: key in its data.
                                      maxLength: 253
                                      minLength: 1
                                      type: string
                                      x-kubernetes-validations:
                                      - message: key must be made of letters, digits,
                                          dashes, underscores and dots
                                        rule: self.matches('^[-._a-zA-Z0-9]+$')
                                    name:
                                      description: name of the Secret or ConfigMap.
                                      maxLength: 253
                                      minLength: 1
                                      type: string
                                      x-kubernetes-validations:
                                      - message: 'name must be the name of an object:
                                          lower-case letters, digits, dashes and dots'
                                        rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                  required:
                                  - key
                                  - name
                                  type: object
                              type: object
                              x-kubernetes-validations:
                              - message: write exactly one of secretRef and configMapRef
                                rule: has(self.secretRef) != has(self.configMapRef)
                            encoding:
                              description: 'encoding is that of the content: base64,
                                gzip, or gzip+base64. On the machine the file is decoded.'
                              enum:
                              - base64
                              - gzip
                              - gzip+base64
                              type: string
                            owner:
                              description: 'owner of the file, as user or user:group.
                                Unset: root:root.'
                              maxLength: 65
                              minLength: 1
                              type: string
                              x-kubernetes-validations:
                              - message: owner is the name of a user, or user:group
                                rule: self.matches('^[a-z_][a-z0-9_-]*(:[a-z_][a-z0-9_-]*)?$')
                            path:
                              description: 'path is where the file is written: an
                                absolute, cleaned path.'
                              maxLength: 512
                              minLength: 1
                              type: string
                              x-kubernetes-validations:
                              - message: path must be the absolute path of a file
                                rule: self.startsWith('/') && !self.endsWith('/')
                              - message: path must not contain empty, . or .. parts
                                rule: '!self.matches(''//|/[.]{1,2}(/|$)'')'
                              - message: path must be made of printable ASCII characters
                                rule: self.matches('^[ -~]*$')
                              - message: 'path is one of those that k0smotron uses
                                  itself: choose another'
                                rule: '!self.startsWith(''/etc/k0smotron/'') && !self.startsWith(''/var/lib/k0smotron/'')
                                  && !self.startsWith(''/run/cluster-api/'') && !self.startsWith(''/run/k0smotron/'')
                                  && !(self in [''/etc/systemd/system/k0smotron-bootstrap.service'',
                                  ''/var/log/k0smotron-bootstrap.log''])'
                            permissions:
                              description: |-
                                permissions are the octal permissions of the file, such as 0640.
                                Unset: 0600 when the content comes from a Secret, else 0644.
                              maxLength: 64
                              type: string
                              x-kubernetes-validations:
                              - message: permissions are three or four octal digits,
                                  such as 0640
                                rule: self.matches('^([0-7]{3,4})?$')
                          required:
                          - path
                          type: object
                          x-kubernetes-validations:
                          - message: a file has exactly one of content and contentFrom
                            rule: has(self.content) != has(self.contentFrom)
                        maxItems: 100
                        type: array
                        x-kubernetes-list-map-keys:
                        - path
                        x-kubernetes-list-type: map
                      ignition:
                        description: 'ignition is always refused: it is provisioner.ignition.'
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      imageBundles:
                        description: |-
                          imageBundles are archives with container images that k0s imports before it starts anything, so that a machine needs no
                          registry.
                        items:
                          description: ImageBundle is an archive with container images.
                          properties:
                            sha256:
                              description: |-
                                sha256 is the sum of the archive as 64 hexadecimal digits in lower case. Unset: it is not checked, but by the digest
                                of an oci:// URL.
                              maxLength: 64
                              minLength: 1
                              type: string
                              x-kubernetes-validations:
                              - message: sha256 is 64 hexadecimal digits in lower
                                  case, as sha256sum prints them
                                rule: self.matches('^[0-9a-f]{64}$')
                            url:
                              description: url is where the machine fetches it, as
                                downloadURL. {version} and {arch} are filled in.
                              maxLength: 2048
                              minLength: 1
                              type: string
                              x-kubernetes-validations:
                              - message: url of an image bundle must begin with http://
                                  or https://, or have the form oci://registry/repository@sha256:digest
                                rule: self.matches('^https?://[!-~]+$') || self.matches('^oci://[^/@]+/[^@]+@sha256:[0-9a-f]{64}$')
                          required:
                          - url
                          type: object
                        maxItems: 16
                        minItems: 1
                        type: array
                        x-kubernetes-list-map-keys:
                        - url
                        x-kubernetes-list-type: map
                      k0sBuild:
                        description: |-
                          k0sBuild is the build of k0s, N of vX.Y.Z+k0s.N, where the version names none. It is for ClusterClasses: the version of a
                          topology is that of Kubernetes. Unset: 0, the first build.
                        format: int32
                        maximum: 9999
                        minimum: 0
                        type: integer
                      k0sInstallDir:
                        description: 'k0sInstallDir is the directory of the k0s binary,
                          which is named k0s. Unset: /usr/local/bin, and /opt/bin
                          on Flatcar.'
                        maxLength: 255
                        type: string
                        x-kubernetes-validations:
                        - message: k0sInstallDir must be an absolute path without
                            a slash at its end, made of letters, digits, dots, dashes
                            and underscores
                          rule: self.matches('^(/[A-Za-z0-9_.-]+)*$') && !self.matches('/[.]{1,2}(/|$)')
                      mounts:
                        description: |-
                          mounts are mounted at every boot. An item is a line of /etc/fstab as a list: the device (or LABEL=name), the directory,
                          the type of the file system, and its options.
                        items:
                          description: MountPoint is a line of /etc/fstab as a list.
                          items:
                            maxLength: 512
                            minLength: 1
                            type: string
                          maxItems: 6
                          minItems: 2
                          type: array
                          x-kubernetes-validations:
                          - message: the second item of a mount is the absolute path
                              of a directory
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
                            description: cidr selects the first global address in
                              this range, such as 10.0.0.0/24.
                            maxLength: 43
                            minLength: 1
                            type: string
                            x-kubernetes-validations:
                            - message: must be an IP range in CIDR notation, such
                                as 10.0.0.0/24
                              rule: isCIDR(self)
                          interface:
                            description: interface selects the first global address
                              of this network interface, such as eth1. IPv4 is preferred.
                            maxLength: 15
                            minLength: 1
                            pattern: ^[A-Za-z0-9][A-Za-z0-9_.-]*$
                            type: string
                        type: object
                        x-kubernetes-validations:
                        - message: interface and cidr are mutually exclusive; remove
                            one of them
                          rule: '!has(self.interface) || !has(self.cidr)'
                      nodeLabels:
                        additionalProperties:
                          description: LabelValue is the value of a label.
                          maxLength: 63
                          pattern: ^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$
                          type: string
                        description: |-
                          nodeLabels are labels with which the Node registers. Labels that a node may not give itself, such as
                          node-role.kubernetes.io/*, belong on the Machine (spec.template.metadata.labels of a MachineDeployment), from where
                          Cluster API copies them to the Node.
                        maxProperties: 64
                        minProperties: 1
                        type: object
                        x-kubernetes-validations:
                        - message: the key of a label is a name of at most 63 letters,
                            digits, dashes, underscores and dots, optionally after
                            a DNS name and a slash
                          rule: self.all(k, k.matches('^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))
                        - message: 'a node may not give itself this label of kubernetes.io
                            or k8s.io: set it on the Machine (spec.template.metadata.labels
                            of the MachineDeployment), from where Cluster API copies
                            node-role.kubernetes.io/*, node-restriction.kubernetes.io/*
                            and node.cluster.x-k8s.io/* to the Node'
                          rule: self.all(k, k in ['kubernetes.io/hostname', 'kubernetes.io/os',
                            'kubernetes.io/arch', 'beta.kubernetes.io/os', 'beta.kubernetes.io/arch',
                            'beta.kubernetes.io/instance-type', 'topology.kubernetes.io/zone',
                            'topology.kubernetes.io/region', 'failure-domain.beta.kubernetes.io/zone',
                            'failure-domain.beta.kubernetes.io/region'] || k.matches('^([^/]*[.])?(node|kubelet)[.]kubernetes[.]io/')
                            || !k.matches('^([^/]*[.])?(kubernetes|k8s)[.]io/'))
                        - message: labels of k0smotron.io are set by k0smotron itself
                          rule: self.all(k, !k.startsWith('k0smotron.io/'))
                      nodeTaints:
                        description: nodeTaints are taints with which the Node registers.
                        items:
                          description: NodeTaint is a taint with which the Node registers.
                          properties:
                            effect:
                              description: 'effect of the taint: NoSchedule, PreferNoSchedule
                                or NoExecute.'
                              enum:
                              - NoSchedule
                              - PreferNoSchedule
                              - NoExecute
                              type: string
                            key:
                              description: key of the taint.
                              maxLength: 317
                              minLength: 1
                              type: string
                              x-kubernetes-validations:
                              - message: the key of a taint is a name of at most 63
                                  letters, digits, dashes, underscores and dots, optionally
                                  after a DNS name and a slash
                                rule: self.matches('^([a-z0-9]([-a-z0-9.]*[a-z0-9])?/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$')
                            value:
                              description: value of the taint.
                              maxLength: 63
                              pattern: ^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$
                              type: string
                          required:
                          - effect
                          - key
                          type: object
                          x-kubernetes-validations:
                          - message: the taint node.cluster.x-k8s.io/uninitialized:NoSchedule
                              is set by k0smotron and removed by Cluster API
                            rule: '!(self.key == ''node.cluster.x-k8s.io/uninitialized''
                              && self.effect == ''NoSchedule'')'
                        maxItems: 64
                        minItems: 1
                        type: array
                        x-kubernetes-list-map-keys:
                        - key
                        - effect
                        x-kubernetes-list-type: map
                      ntp:
                        description: ntp says from where the machine has its time.
                        minProperties: 1
                        properties:
                          enabled:
                            description: 'enabled is false where the machine image
                              is left to find the time by itself. Unset: true.'
                            type: boolean
                          servers:
                            description: servers are asked for the time.
                            items:
                              maxLength: 253
                              minLength: 1
                              type: string
                            maxItems: 100
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: atomic
                            x-kubernetes-validations:
                            - message: a server of ntp is a host name or an address
                              rule: self.all(s, s.matches('^[A-Za-z0-9.:-]+$'))
                        type: object
                      postK0sCommands:
                        description: postK0sCommands run in order after the node has
                          joined, in the same way as preK0sCommands.
                        items:
                          maxLength: 16384
                          type: string
                        maxItems: 100
                        type: array
                        x-kubernetes-list-type: atomic
                      postStartCommands:
                        description: 'postStartCommands is always refused: it is postK0sCommands.'
                        items:
                          maxLength: 524288
                          type: string
                        maxItems: 1000
                        type: array
                        x-kubernetes-list-type: atomic
                      preInstalledK0s:
                        description: preInstalledK0s is true when the machine image
                          contains k0s already; then nothing is downloaded.
                        type: boolean
                      preK0sCommands:
                        description: |-
                          preK0sCommands run in order before k0s is downloaded and installed. Each is a script of its own for sh;
                          variables do not carry over. A command that fails is tried again, one that succeeded never runs twice.
                        items:
                          maxLength: 16384
                          type: string
                        maxItems: 100
                        type: array
                        x-kubernetes-list-type: atomic
                      preStartCommands:
                        description: 'preStartCommands is always refused: it is preK0sCommands.'
                        items:
                          maxLength: 524288
                          type: string
                        maxItems: 1000
                        type: array
                        x-kubernetes-list-type: atomic
                      provisioner:
                        description: provisioner says what reads the bootstrap data
                          on the machine, and what else it is to read.
                        properties:
                          customUserDataRef:
                            description: |-
                              customUserDataRef references additional user data: a cloud-config or a script, or for Ignition a config in JSON.
                              Lists in a cloud-config are appended to the generated lists; for other values the fields of this spec take precedence.
                              A script or runcmd runs once, before preK0sCommands.
                            properties:
                              configMapRef:
                                description: configMapRef names a key of a ConfigMap.
                                properties:
                                  key:
                                    description: key in its data.
                                    maxLength: 253
                                    minLength: 1
                                    type: string
                                    x-kubernetes-validations:
                                    - message: key must be made of letters, digits,
                                        dashes, underscores and dots
                                      rule: self.matches('^[-._a-zA-Z0-9]+$')
                                  name:
                                    description: name of the Secret or ConfigMap.
                                    maxLength: 253
                                    minLength: 1
                                    type: string
                                    x-kubernetes-validations:
                                    - message: 'name must be the name of an object:
                                        lower-case letters, digits, dashes and dots'
                                      rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                required:
                                - key
                                - name
                                type: object
                              secretRef:
                                description: secretRef names a key of a Secret.
                                properties:
                                  key:
                                    description: key in its data.
                                    maxLength: 253
                                    minLength: 1
                                    type: string
                                    x-kubernetes-validations:
                                    - message: key must be made of letters, digits,
                                        dashes, underscores and dots
                                      rule: self.matches('^[-._a-zA-Z0-9]+$')
                                  name:
                                    description: name of the Secret or ConfigMap.
                                    maxLength: 253
                                    minLength: 1
                                    type: string
                                    x-kubernetes-validations:
                                    - message: 'name must be the name of an object:
                                        lower-case letters, digits, dashes and dots'
                                      rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                required:
                                - key
                                - name
                                type: object
                            type: object
                            x-kubernetes-validations:
                            - message: write exactly one of secretRef and configMapRef
                              rule: has(self.secretRef) != has(self.configMapRef)
                          ignition:
                            description: ignition is about machines with Ignition.
                            minProperties: 1
                            properties:
                              additionalConfig:
                                description: additionalConfig is an Ignition config
                                  in JSON that is added to ours.
                                maxLength: 524288
                                type: string
                                x-kubernetes-validations:
                                - message: 'additionalConfig is Ignition''s own JSON:
                                    translate a Butane config with `butane --strict
                                    config.bu`, and put what it prints here'
                                  rule: self.matches('^($|[ \n\r\t]*[{])')
                              variant:
                                description: |-
                                  variant is the operating system: flatcar, or fcos, openshift, r4e and fiot, which are like Fedora CoreOS.
                                  Unset: flatcar.
                                maxLength: 64
                                minLength: 1
                                type: string
                                x-kubernetes-validations:
                                - message: variant is flatcar, fcos, openshift, r4e
                                    or fiot
                                  rule: self in ['flatcar', 'fcos', 'openshift', 'r4e',
                                    'fiot']
                              version:
                                description: |-
                                  version is that of the Butane configs that belong to variant. It is taken because manifests have it, and changes
                                  nothing: every Ignition since 2.14 reads the bootstrap data.
                                maxLength: 64
                                minLength: 1
                                type: string
                            type: object
                          platform:
                            description: platform is linux, also when it is unset.
                            maxLength: 64
                            minLength: 1
                            type: string
                            x-kubernetes-validations:
                            - message: 'platform is linux: machines with Windows are
                                not supported'
                              rule: self == 'linux'
                          type:
                            description: 'type is cloud-config, for cloud-init, or
                              ignition, for Flatcar and Fedora CoreOS. Unset: cloud-config.'
                            maxLength: 64
                            minLength: 1
                            type: string
                            x-kubernetes-validations:
                            - message: 'type is cloud-config or ignition: machines
                                with Windows are not supported'
                              rule: self in ['cloud-config', 'ignition']
                        type: object
                        x-kubernetes-validations:
                        - message: 'ignition needs type: ignition; without Ignition
                            on the machine, remove it'
                          rule: '!has(self.ignition) || has(self.type) && self.type
                            == ''ignition'''
                      proxy:
                        description: |-
                          proxy is what the machine uses for downloads: k0s, image bundles, images, and what your commands fetch. Traffic inside
                          of the cluster never takes it.
                        minProperties: 1
                        properties:
                          httpProxy:
                            description: httpProxy is the URL of the proxy for http.
                            maxLength: 2048
                            minLength: 1
                            type: string
                            x-kubernetes-validations:
                            - message: 'a proxy is a URL such as http://proxy.example.com:3128,
                                without a password: specs are read by many'
                              rule: self.matches('^https?://[!-?A-~]+$')
                          httpsProxy:
                            description: httpsProxy is the URL of the proxy for https.
                            maxLength: 2048
                            minLength: 1
                            type: string
                            x-kubernetes-validations:
                            - message: 'a proxy is a URL such as http://proxy.example.com:3128,
                                without a password: specs are read by many'
                              rule: self.matches('^https?://[!-?A-~]+$')
                          noProxy:
                            description: noProxy are hosts, domains and networks that
                              are reached without it.
                            items:
                              maxLength: 253
                              minLength: 1
                              type: string
                            maxItems: 100
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: atomic
                            x-kubernetes-validations:
                            - message: an item of noProxy is one host, domain or network,
                                without commas and blanks
                              rule: self.all(h, h.matches('^[!-+.-~-]+$'))
                        type: object
                      secretMetadata:
                        description: secretMetadata is added to the Secret that holds
                          the bootstrap data.
                        properties:
                          annotations:
                            additionalProperties:
                              description: AnnotationValue is the value of an annotation.
                              maxLength: 65536
                              type: string
                            description: annotations are added to the annotations
                              that the Secret has anyway.
                            maxProperties: 64
                            type: object
                            x-kubernetes-validations:
                            - message: the key of an annotation is a name of at most
                                63 letters, digits, dashes, underscores and dots,
                                optionally after a DNS name and a slash
                              rule: self.all(k, k.indexOf('/') <= 253 && k.matches('^([A-Za-z0-9]([-A-Za-z0-9]*[A-Za-z0-9])?([.][A-Za-z0-9]([-A-Za-z0-9]*[A-Za-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))
                            - message: annotations of k0smotron.io are set by k0smotron
                                itself
                              rule: self.all(k, !k.matches('^([^/]*[.])?k0smotron[.]io/'))
                            - message: annotations may have 256 KiB in all
                              rule: self.map(k, bytes(k).size() + bytes(self[k]).size()).sum()
                                <= 262144
                          labels:
                            additionalProperties:
                              description: LabelValue is the value of a label.
                              maxLength: 63
                              pattern: ^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$
                              type: string
                            description: labels are added to the labels that the Secret
                              has anyway.
                            maxProperties: 64
                            type: object
                            x-kubernetes-validations:
                            - message: the key of a label is a name of at most 63
                                letters, digits, dashes, underscores and dots, optionally
                                after a DNS name and a slash
                              rule: self.all(k, k.indexOf('/') <= 253 && k.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))
                            - message: labels of cluster.x-k8s.io and k0smotron.io
                                are set by k0smotron itself
                              rule: self.all(k, k.startsWith('clusterctl.cluster.x-k8s.io/')
                                || !k.matches('^([^/]*[.])?(cluster[.]x-k8s[.]io|k0smotron[.]io)/'))
                        type: object
                      tunneling:
                        description: 'tunneling is always refused: controllers need
                          addresses at which they reach each other.'
                        type: object
                        x-kubernetes-preserve-unknown-fields: true
                      useSystemHostname:
                        description: |-
                          useSystemHostname is false where the Node is to have the name of its Machine. Unset: the Node has the host name of the
                          machine, by which clouds know it.
                        type: boolean
                      users:
                        description: users are created on the machine. With cloud-init
                          the default user of the machine image is then left out.
                        items:
                          description: User is a user on the machine.
                          properties:
                            gecos:
                              description: gecos is the real name.
                              maxLength: 256
                              minLength: 1
                              type: string
                            groups:
                              description: groups are further groups, separated by
                                commas. With Ignition they must exist.
                              maxLength: 256
                              minLength: 1
                              type: string
                            homeDir:
                              description: 'homeDir is the home directory. Unset:
                                /home/<name>.'
                              maxLength: 256
                              minLength: 1
                              type: string
                            lockPassword:
                              description: 'lockPassword is false where the user may
                                log in with a password. Unset: true.'
                              type: boolean
                            name:
                              description: name with which the user logs in.
                              maxLength: 32
                              minLength: 1
                              type: string
                              x-kubernetes-validations:
                              - message: the name of a user is made of lower-case
                                  letters, digits, dashes and underscores, and begins
                                  with a letter
                                rule: self.matches('^[a-z_][a-z0-9_-]*$')
                            passwd:
                              description: 'passwd is the hash of a password, as `mkpasswd
                                --method=SHA-512` prints it. It needs lockPassword:
                                false.'
                              maxLength: 256
                              minLength: 1
                              type: string
                            passwdFrom:
                              description: passwdFrom takes the hash from a Secret
                                in the namespace of the config.
                              properties:
                                secret:
                                  description: secret names a key of a Secret.
                                  properties:
                                    key:
                                      description: key in its data.
                                      maxLength: 253
                                      minLength: 1
                                      type: string
                                      x-kubernetes-validations:
                                      - message: key must be made of letters, digits,
                                          dashes, underscores and dots
                                        rule: self.matches('^[-._a-zA-Z0-9]+$')
                                    name:
                                      description: name of the Secret or ConfigMap.
                                      maxLength: 253
                                      minLength: 1
                                      type: string
                                      x-kubernetes-validations:
                                      - message: 'name must be the name of an object:
                                          lower-case letters, digits, dashes and dots'
                                        rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                                  required:
                                  - key
                                  - name
                                  type: object
                              required:
                              - secret
                              type: object
                            primaryGroup:
                              description: 'primaryGroup is the group of the user.
                                Unset: one of the same name.'
                              maxLength: 256
                              minLength: 1
                              type: string
                            shell:
                              description: shell is the login shell.
                              maxLength: 256
                              minLength: 1
                              type: string
                            sshAuthorizedKeys:
                              description: sshAuthorizedKeys are the keys with which
                                the user may log in.
                              items:
                                maxLength: 2048
                                minLength: 1
                                type: string
                              maxItems: 100
                              minItems: 1
                              type: array
                              x-kubernetes-list-type: atomic
                            sudo:
                              description: sudo is what the user may do by sudo, such
                                as ALL=(ALL) NOPASSWD:ALL.
                              maxLength: 256
                              minLength: 1
                              type: string
                          required:
                          - name
                          type: object
                          x-kubernetes-validations:
                          - message: a user has at most one of passwd and passwdFrom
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
                          A missing build number means the first build, +k0s.0, never the latest.
                          Unset: the version of the Machine. When both are set, X.Y.Z must be equal;
                          the build may differ.
                        maxLength: 64
                        type: string
                        x-kubernetes-validations:
                        - message: a version has the form vX.Y.Z, vX.Y.Z+k0s or vX.Y.Z+k0s.N,
                            for example v1.36.3+k0s.2
                          rule: self.matches('^(v[0-9]+[.][0-9]+[.][0-9]+([+-]k0s([.][0-9]+)?)?)?$')
                        - message: 'version is too old: use v1.35.5 or later, and
                            of v1.36, v1.36.1 or later'
                          rule: '!self.matches(''^v1[.]([0-9]|[12][0-9]|3[0-4]|35[.][0-4]|36[.]0)([.+-]|$)'')'
                      workerProfile:
                        description: |-
                          workerProfile is the profile of the k0s configuration (spec.workerProfiles) with which the kubelet is configured.
                          Unset: default.
                        maxLength: 63
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: 'workerProfile is the name of a profile: lower-case
                            letters, digits, dashes and dots'
                          rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                      workingDir:
                        description: 'workingDir is the directory of the files with
                          which k0s is configured: the join token and k0s.yaml. Unset:
                          /etc/k0s.'
                        maxLength: 255
                        type: string
                        x-kubernetes-validations:
                        - message: workingDir must be an absolute path without a slash
                            at its end, made of letters, digits, dots, dashes and
                            underscores
                          rule: self.matches('^(/[A-Za-z0-9_.-]+)*$') && !self.matches('/[.]{1,2}(/|$)')
                    type: object
                    x-kubernetes-validations:
                    - message: 'workerProfile and --profile in args mean the same:
                        remove one'
                      rule: '!has(self.workerProfile) || !has(self.args) || !self.args.exists(a,
                        a.startsWith(''--profile=''))'
                    - message: 'preInstalledK0s and downloadURL exclude each other:
                        remove downloadURL when k0s is part of the machine image'
                      rule: '!(has(self.preInstalledK0s) && self.preInstalledK0s &&
                        has(self.downloadURL) && self.downloadURL.size() > 0)'
                    - message: 'preInstalledK0s and downloadOptions exclude each other:
                        remove downloadOptions when k0s is part of the machine image'
                      rule: '!(has(self.preInstalledK0s) && self.preInstalledK0s &&
                        has(self.downloadOptions))'
                    - message: 'k0sInstallDir: nothing can be written below /usr on
                        Flatcar: remove it, and k0s goes to /opt/bin'
                      rule: '!has(self.k0sInstallDir) || !self.k0sInstallDir.startsWith(''/usr/'')
                        || !has(self.provisioner) || !has(self.provisioner.type) ||
                        self.provisioner.type != ''ignition'' || has(self.provisioner.ignition)
                        && has(self.provisioner.ignition.variant) && self.provisioner.ignition.variant
                        != ''flatcar'''
                    - message: 'join-token in workingDir, or in /etc/k0s, is written
                        by k0smotron: choose another path'
                      rule: '!has(self.files) || self.files.all(f, f.path != (has(self.workingDir)
                        && self.workingDir.size() > 0 ? self.workingDir : ''/etc/k0s'')
                        + ''/join-token'')'
                    - fieldPath: .tunneling
                      message: 'there are no tunnels: remove tunneling, and give controllers
                        addresses at which they reach each other'
                      rule: '!has(self.tunneling)'
                    - fieldPath: .ignition
                      message: 'write provisioner.ignition, with provisioner.type:
                        ignition'
                      rule: '!has(self.ignition)'
                    - fieldPath: .customUserDataRef
                      message: write provisioner.customUserDataRef
                      rule: '!has(self.customUserDataRef)'
                    - fieldPath: .preStartCommands
                      message: write preK0sCommands
                      rule: '!has(self.preStartCommands)'
                    - fieldPath: .postStartCommands
                      message: write postK0sCommands
                      rule: '!has(self.postStartCommands)'
                type: object
            type: object
        type: object
    served: true
    storage: true
    subresources: {}
