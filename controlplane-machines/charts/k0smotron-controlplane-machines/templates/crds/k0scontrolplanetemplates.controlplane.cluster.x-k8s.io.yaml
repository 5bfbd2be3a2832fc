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
    cluster.x-k8s.io/provider: control-plane-k0smotron-machines
    cluster.x-k8s.io/v1beta2: v1beta2
    clusterctl.cluster.x-k8s.io: ""
  name: k0scontrolplanetemplates.controlplane.cluster.x-k8s.io
spec:
  group: controlplane.cluster.x-k8s.io
  names:
    categories:
    - cluster-api
    kind: K0sControlPlaneTemplate
    listKind: K0sControlPlaneTemplateList
    plural: k0scontrolplanetemplates
    shortNames:
    - k0scpt
    singular: k0scontrolplanetemplate
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: ClusterClass the template belongs to
      jsonPath: .metadata.ownerReferences[?(@.kind=="ClusterClass")].name
      name: ClusterClass
      type: string
    - description: Time since creation
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1beta2
    schema:
      openAPIV3Schema:
        description: |-
          K0sControlPlaneTemplate is the template from which a ClusterClass creates K0sControlPlanes. It is mutable: the
          topology controller applies changes to all Clusters that use the ClusterClass.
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
            description: spec is the desired state of the template.
            properties:
              template:
                description: template describes the K0sControlPlanes that are created
                  from this template.
                properties:
                  metadata:
                    description: metadata contains labels and annotations for the
                      K0sControlPlane.
                    minProperties: 1
                    properties:
                      annotations:
                        additionalProperties:
                          type: string
                        description: |-
                          annotations is an unstructured key value map stored with a resource that may be
                          set by external tools to store and retrieve arbitrary metadata. They are not
                          queryable and should be preserved when modifying objects.
                          More info: http://kubernetes.io/docs/user-guide/annotations
                        type: object
                      labels:
                        additionalProperties:
                          type: string
                        description: |-
                          labels is a map of string keys and values that can be used to organize and categorize
                          (scope and select) objects. May match selectors of replication controllers
                          and services.
                          More info: http://kubernetes.io/docs/user-guide/labels
                        type: object
                    type: object
                  spec:
                    description: spec is the desired state of the K0sControlPlane.
                    properties:
                      backup:
                        description: |-
                          backup configures encrypted and verified etcd snapshots in a bucket, and enables defragmentation. It requires managed
                          etcd and controllers that are Nodes. Changing it replaces no Machine.
                        properties:
                          bucket:
                            description: |-
                              bucket is an object storage bucket that stores the snapshots in encrypted form. Several control planes can share
                              the bucket. Mutually exclusive with claimName.
                            properties:
                              secretName:
                                description: |-
                                  secretName is the name of a Secret in the same namespace. Its encryption-key entry must contain the output of
                                  age-keygen. Keep a copy of that key elsewhere, because snapshots cannot be restored without it. Entries with
                                  uppercase names, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, are passed to the cloud SDK as environment
                                  variables. All entries are also mounted as files under /credentials.
                                maxLength: 253
                                minLength: 1
                                type: string
                              url:
                                description: |-
                                  url is the bucket URL: s3://name?region=eu-central-1, gs://name or azblob://container. Add the query parameter
                                  endpoint=https://... for an S3-compatible service, and prefix=directory/ to use only part of the bucket.
                                maxLength: 1024
                                minLength: 6
                                type: string
                                x-kubernetes-validations:
                                - message: url must be s3://name, gs://name or azblob://container,
                                    with optional query parameters, for example s3://backups?region=eu-central-1&prefix=clusters/
                                  rule: self.matches('^(s3|gs|azblob)://[^/$?]+([?][^$]*)?$')
                            required:
                            - secretName
                            - url
                            type: object
                          checkIntervalSeconds:
                            description: checkIntervalSeconds is the interval at which
                              a Job checks that the snapshots still exist. Defaults
                              to 3600.
                            format: int32
                            maximum: 604800
                            minimum: 60
                            type: integer
                          claimName:
                            description: |-
                              claimName is the name of an existing PersistentVolumeClaim in the same namespace that stores the snapshots. Several
                              control planes can share the claim, and the provider never deletes it. Mutually exclusive with bucket.
                            maxLength: 253
                            minLength: 1
                            type: string
                          keep:
                            description: |-
                              keep is the number of most recent verified snapshots to retain. An old snapshot is deleted only after a newer one has been
                              verified. Defaults to 7.
                            format: int32
                            maximum: 1000
                            minimum: 1
                            type: integer
                          keepDays:
                            description: |-
                              keepDays retains the first verified snapshot of each of this many days (UTC), in addition to keep, so that many
                              backups in a short time cannot replace the history. Days without a snapshot do not count. Defaults to 7.
                            format: int32
                            maximum: 1000
                            minimum: 0
                            type: integer
                          keySecretName:
                            description: |-
                              keySecretName is the name of a Secret whose encryption-key entry contains the output of age-keygen. With
                              secretsEncryption, that key protects the cluster's keys in the snapshots on claimName. Keep a copy of it elsewhere.
                            maxLength: 253
                            minLength: 1
                            type: string
                          schedule:
                            description: |-
                              schedule is the backup schedule in cron format and UTC, for example "0 3 * * *" or "@daily". If omitted, snapshots are
                              taken only when requested with a backup object. Each cluster adds a fixed offset of less than an hour and less
                              than the interval; see status.backup.nextScheduleTime.
                            maxLength: 128
                            minLength: 1
                            type: string
                          serviceAccount:
                            description: |-
                              serviceAccount is the ServiceAccount of the pods that access this location, for example for workload identity. It must
                              differ from spec.serviceAccount of a hosted control plane. Defaults to the namespace's default ServiceAccount.
                            maxLength: 253
                            minLength: 1
                            pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                            type: string
                        type: object
                        x-kubernetes-validations:
                        - message: backup must have exactly one of claimName and bucket
                          rule: has(self.claimName) != has(self.bucket)
                        - message: keySecretName requires claimName; remove it, because
                            a bucket uses the key in bucket.secretName
                          rule: '!has(self.keySecretName) || has(self.claimName)'
                      inPlaceUpdate:
                        description: inPlaceUpdate configures updateStrategy InPlace.
                        minProperties: 1
                        properties:
                          stageTimeoutSeconds:
                            description: |-
                              stageTimeoutSeconds is the time limit for each stage of the update of one Machine, such as the download, the drain
                              and the restart. A change also applies to an update in progress. Defaults to 900.
                            format: int32
                            maximum: 21600
                            minimum: 30
                            type: integer
                        type: object
                      jobs:
                        allOf:
                        - minProperties: 1
                        - minProperties: 1
                        description: jobs configures the pods in the management cluster
                          that take, check and restore snapshots.
                        properties:
                          etcdImage:
                            description: |-
                              etcdImage is the image with etcd and etcdutl that verifies snapshots. Its minor version must not be older than that
                              of the etcd in k0s. Defaults to a matching release of quay.io/coreos/etcd.
                            maxLength: 512
                            minLength: 1
                            pattern: ^\S+$
                            type: string
                          nodeSelector:
                            additionalProperties:
                              type: string
                            description: |-
                              nodeSelector selects the nodes of the pods. For a hosted control plane, it replaces the inherited node selector and
                              node affinity of backup pods. Its check and restore pods only prefer these nodes, because a restore must create its
                              volume where etcd can run.
                            type: object
                          podMetadata:
                            description: podMetadata contains labels and annotations
                              to add to the pods. They take precedence over inherited
                              ones.
                            minProperties: 1
                            properties:
                              annotations:
                                additionalProperties:
                                  type: string
                                description: |-
                                  annotations is an unstructured key value map stored with a resource that may be
                                  set by external tools to store and retrieve arbitrary metadata. They are not
                                  queryable and should be preserved when modifying objects.
                                  More info: http://kubernetes.io/docs/user-guide/annotations
                                type: object
                              labels:
                                additionalProperties:
                                  type: string
                                description: |-
                                  labels is a map of string keys and values that can be used to organize and categorize
                                  (scope and select) objects. May match selectors of replication controllers
                                  and services.
                                  More info: http://kubernetes.io/docs/user-guide/labels
                                type: object
                            type: object
                          priorityClassName:
                            description: |-
                              priorityClassName is the PriorityClass of the pods. Only restores inherit that of a hosted control plane, so
                              backups do not preempt serving pods.
                            maxLength: 253
                            minLength: 1
                            type: string
                          resources:
                            description: |-
                              resources replace individual requests and limits in each of the provider's containers. A backup pod runs up to
                              three of them at a time, and the other pods one. By default, the requests of a backup pod follow the database size.
                            properties:
                              claims:
                                description: |-
                                  Claims lists the names of resources, defined in spec.resourceClaims,
                                  that are used by this container.

                                  This field depends on the
                                  DynamicResourceAllocation feature gate.

                                  This field is immutable. It can only be set for containers.
                                items:
                                  description: ResourceClaim references one entry
                                    in PodSpec.ResourceClaims.
                                  properties:
                                    name:
                                      description: |-
                                        Name must match the name of one entry in pod.spec.resourceClaims of
                                        the Pod where this field is used. It makes that resource available
                                        inside a container.
                                      type: string
                                    request:
                                      description: |-
                                        Request is the name chosen for a request in the referenced claim.
                                        If empty, everything from the claim is made available, otherwise
                                        only the result of this request.
                                      type: string
                                  required:
                                  - name
                                  type: object
                                type: array
                                x-kubernetes-list-map-keys:
                                - name
                                x-kubernetes-list-type: map
                              limits:
                                additionalProperties:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                  x-kubernetes-int-or-string: true
                                description: |-
                                  Limits describes the maximum amount of compute resources allowed.
                                  More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/
                                type: object
                              requests:
                                additionalProperties:
                                  anyOf:
                                  - type: integer
                                  - type: string
                                  pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                                  x-kubernetes-int-or-string: true
                                description: |-
                                  Requests describes the minimum amount of compute resources required.
                                  If Requests is omitted for a container, it defaults to Limits if that is explicitly specified,
                                  otherwise to an implementation-defined value. Requests cannot exceed Limits.
                                  More info: https://kubernetes.io/docs/concepts/configuration/manage-resources-containers/
                                type: object
                            type: object
                          tolerations:
                            description: tolerations are added to the pods, which
                              also inherit those of a hosted control plane.
                            items:
                              description: |-
                                The pod this Toleration is attached to tolerates any taint that matches
                                the triple <key,value,effect> using the matching operator <operator>.
                              properties:
                                effect:
                                  description: |-
                                    Effect indicates the taint effect to match. Empty means match all taint effects.
                                    When specified, allowed values are NoSchedule, PreferNoSchedule and NoExecute.
                                  type: string
                                key:
                                  description: |-
                                    Key is the taint key that the toleration applies to. Empty means match all taint keys.
                                    If the key is empty, operator must be Exists; this combination means to match all values and all keys.
                                  type: string
                                operator:
                                  description: |-
                                    Operator represents a key's relationship to the value.
                                    Valid operators are Exists, Equal, Lt, and Gt. Defaults to Equal.
                                    Exists is equivalent to wildcard for value, so that a pod can
                                    tolerate all taints of a particular category.
                                    Lt and Gt perform numeric comparisons (requires feature gate TaintTolerationComparisonOperators).
                                  type: string
                                tolerationSeconds:
                                  description: |-
                                    TolerationSeconds represents the period of time the toleration (which must be
                                    of effect NoExecute, otherwise this field is ignored) tolerates the taint. By default,
                                    it is not set, which means tolerate the taint forever (do not evict). Zero and
                                    negative values will be treated as 0 (evict immediately) by the system.
                                  format: int64
                                  type: integer
                                value:
                                  description: |-
                                    Value is the taint value the toleration matches to.
                                    If the operator is Exists, the value should be empty, otherwise just a regular string.
                                  type: string
                              type: object
                            maxItems: 64
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: atomic
                        type: object
                      k0sConfigSpec:
                        description: |-
                          k0sConfigSpec specifies how k0s is installed and configured. Cluster-wide k0s settings are applied to the running
                          cluster; any other change replaces the Machines one at a time. The storage type, pod and Service CIDRs, cluster
                          domain, network provider and etcd's max-learners cannot be changed in an existing cluster.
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
                              - message: each argument must be one line of the form
                                  --flag or --flag=value; do not put the value in
                                  a separate item
                                rule: self.matches('^--[a-zA-Z][a-zA-Z0-9-]*(=[^\\n\\r]*)?$')
                              - message: templates may only reference cloud-init instance
                                  data; use {{ "{{" }} ds.meta_data.name }} or {{ "{{" }} v1.name
                                  }}
                                rule: '!self.contains(''{{ "{{" }}'') || self.matches(''^([^{]|[{][^{]|[{][{]
                                  *(ds|v1)[.][A-Za-z0-9_.]+ *[}][}])*$'')'
                              - message: the join token is set by k0smotron; remove
                                  --token-file and --env=K0S_TOKEN
                                rule: self.split('=')[0] != '--token-file' && !self.startsWith('--env=K0S_TOKEN')
                              - message: --config is set by k0smotron; put the configuration
                                  in the k0s field instead
                                rule: self.split('=')[0] != '--config'
                              - message: --enable-dynamic-config is always set by
                                  k0smotron; remove the flag
                                rule: self.split('=')[0] != '--enable-dynamic-config'
                              - message: AUTOPILOT_HOSTNAME is set by k0smotron to
                                  the Machine name, which identifies the controller;
                                  remove the variable
                                rule: '!self.startsWith(''--env=AUTOPILOT_HOSTNAME'')'
                              - message: --status-socket is not supported; remove
                                  the flag, because k0s updates and status checks
                                  use the default socket
                                rule: self.split('=')[0] != '--status-socket'
                              - message: --single is not supported because the controller
                                  could not be joined or replaced; use --enable-worker
                                  with --no-taints
                                rule: self.split('=')[0] != '--single'
                              - message: --force, --start and --init-only are reserved
                                  by k0smotron; remove the flag
                                rule: '!(self.split(''='')[0] in [''--force'', ''--start'',
                                  ''--init-only''])'
                              - message: control-api cannot be disabled because controllers
                                  join through it; remove it from --disable-components
                                rule: '!self.matches(''^--disable-components=(.*,)?control-api(,.*)?$'')'
                              - message: labels in the k0smotron.io domain are reserved;
                                  remove them
                                rule: '!self.matches(''^--labels=(.*,)?[^a-z0-9.]?k0smotron[.]io/'')'
                              - message: use --labels instead of the kubelet's --node-labels
                                rule: '!(self.startsWith(''--kubelet-extra-args='')
                                  && self.contains(''--node-labels''))'
                              - message: use --taints instead of the kubelet's --register-with-taints
                                rule: '!(self.startsWith(''--kubelet-extra-args='')
                                  && self.contains(''--register-with-taints''))'
                              - message: --data-dir must be an absolute path without
                                  a trailing slash
                                rule: self.split('=')[0] != '--data-dir' || self.matches('^--data-dir=(/[A-Za-z0-9_.-]+)+$')
                              - message: --labels must be a comma-separated list of
                                  valid labels in the form key=value
                                rule: '!self.startsWith(''--labels='') || self.contains(''{{ "{{" }}'')
                                  || self.matches(''^--labels=[\\x22\\x27]?( *(([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?(=([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?)?)?
                                  *(,|[\\x22\\x27]?$))*$'')'
                              - message: the kubelet does not start with this kubernetes.io
                                  or k8s.io label in --labels; set the label on the
                                  Machine instead. Cluster API copies node-role.kubernetes.io/*
                                  and node-restriction.kubernetes.io/* to the Node
                                rule: '!self.startsWith(''--labels='') || self.findAll(''[=,.
                                  \\x22\\x27](kubernetes|k8s)[.]io/'').size() == self.findAll(''[=,.
                                  \\x22\\x27](node|kubelet)[.]kubernetes[.]io/|[=,
                                  \\x22\\x27](kubernetes[.]io/(hostname|os|arch)|beta[.]kubernetes[.]io/(os|arch|instance-type)|(topology|failure-domain[.]beta)[.]kubernetes[.]io/(zone|region))='').size()'
                              - message: --taints must be a comma-separated list of
                                  key=value:effect or key:effect, with the effect
                                  NoSchedule, PreferNoSchedule or NoExecute
                                rule: '!self.startsWith(''--taints='') || self.contains(''{{ "{{" }}'')
                                  || self.matches(''^--taints=[\\x22\\x27]?(([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?(=([A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?)?)?:(NoSchedule|PreferNoSchedule|NoExecute)(,\\b|[\\x22\\x27]?$))*[\\x22\\x27]?$'')'
                            maxItems: 32
                            type: array
                            x-kubernetes-list-type: atomic
                            x-kubernetes-validations:
                            - message: each flag except --env may be specified only
                                once
                              rule: self.all(a, a.startsWith('--env=') || self.exists_one(b,
                                b.split('=')[0] == a.split('=')[0]))
                          bootCommands:
                            description: bootCommands run in order with sh, early
                              in every boot. A failed command does not stop the boot.
                            items:
                              maxLength: 10240
                              minLength: 1
                              type: string
                            maxItems: 100
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: atomic
                          caBundle:
                            description: caBundle contains CA certificates to add
                              to the machine's trust store, for example for a mirror
                              or a proxy.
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
                                description: contentFrom references PEM-encoded CA
                                  certificates in a Secret or ConfigMap in the config's
                                  namespace.
                                properties:
                                  configMapRef:
                                    description: configMapRef selects a key of a ConfigMap.
                                    properties:
                                      key:
                                        description: key is the data key to read from
                                          the Secret or ConfigMap.
                                        maxLength: 253
                                        minLength: 1
                                        type: string
                                        x-kubernetes-validations:
                                        - message: key must contain only letters,
                                            digits, dashes, underscores and dots
                                          rule: self.matches('^[-._a-zA-Z0-9]+$')
                                      name:
                                        description: name is the name of the Secret
                                          or ConfigMap.
                                        maxLength: 253
                                        minLength: 1
                                        type: string
                                        x-kubernetes-validations:
                                        - message: name must be a valid object name;
                                            use lowercase letters, digits, dashes
                                            and dots
                                          rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$')
                                    required:
                                    - key
                                    - name
                                    type: object
                                  secretRef:
                                    description: secretRef selects a key of a Secret.
                                    properties:
                                      key:
                                        description: key is the data key to read from
                                          the Secret or ConfigMap.
                                        maxLength: 253
                                        minLength: 1
                                        type: string
                                        x-kubernetes-validations:
                                        - message: key must contain only letters,
                                            digits, dashes, underscores and dots
                                          rule: self.matches('^[-._a-zA-Z0-9]+$')
                                      name:
                                        description: name is the name of the Secret
                                          or ConfigMap.
                                        maxLength: 253
                                        minLength: 1
                                        type: string
                                        x-kubernetes-validations:
                                        - message: name must be a valid object name;
                                            use lowercase letters, digits, dashes
                                            and dots
                                          rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$')
                                    required:
                                    - key
                                    - name
                                    type: object
                                type: object
                                x-kubernetes-validations:
                                - message: exactly one of secretRef and configMapRef
                                    must be set
                                  rule: has(self.secretRef) != has(self.configMapRef)
                            type: object
                            x-kubernetes-validations:
                            - message: exactly one of content and contentFrom must
                                be set for caBundle
                              rule: has(self.content) != has(self.contentFrom)
                          customUserDataRef:
                            description: customUserDataRef must not be set. Use provisioner.customUserDataRef
                              instead.
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          diskSetup:
                            description: diskSetup specifies the partitions and file
                              systems to create on the first boot, before k0s is installed.
                            minProperties: 1
                            properties:
                              filesystems:
                                description: filesystems are the file systems to create
                                  if they do not exist.
                                items:
                                  description: Filesystem is a file system on a disk
                                    or partition.
                                  properties:
                                    device:
                                      description: device is the path of the disk,
                                        such as /dev/sdb.
                                      maxLength: 256
                                      minLength: 1
                                      type: string
                                      x-kubernetes-validations:
                                      - message: device must be a path under /dev
                                        rule: self.matches('^/dev/[A-Za-z0-9_./:-]+$')
                                    extraOpts:
                                      description: extraOpts are additional arguments
                                        for mkfs.
                                      items:
                                        maxLength: 256
                                        minLength: 1
                                        type: string
                                      maxItems: 100
                                      minItems: 1
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    filesystem:
                                      description: filesystem is the file system type,
                                        such as ext4.
                                      maxLength: 128
                                      minLength: 1
                                      type: string
                                    label:
                                      description: label is the file system label.
                                        Entries in mounts can refer to it as LABEL=name.
                                      maxLength: 512
                                      minLength: 1
                                      type: string
                                    overwrite:
                                      description: overwrite allows replacing an existing
                                        file system, which destroys its data. Defaults
                                        to false.
                                      type: boolean
                                    partition:
                                      description: |-
                                        partition is the partition number, or "none" to use the whole disk. cloud-init also accepts "auto" and "any", which
                                        reuse an existing file system. Defaults to "any" with cloud-init and to "none" with Ignition.
                                      maxLength: 128
                                      minLength: 1
                                      type: string
                                      x-kubernetes-validations:
                                      - message: partition must be a number, none,
                                          auto or any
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
                                      description: device is the path of the disk,
                                        such as /dev/sdb.
                                      maxLength: 256
                                      minLength: 1
                                      type: string
                                      x-kubernetes-validations:
                                      - message: device must be a path under /dev
                                        rule: self.matches('^/dev/[A-Za-z0-9_./:-]+$')
                                    layout:
                                      description: layout specifies whether to create
                                        one partition that spans the disk. If false,
                                        the disk is not partitioned.
                                      type: boolean
                                    overwrite:
                                      description: overwrite allows partitioning a
                                        disk that is already in use, which destroys
                                        its data. Defaults to false.
                                      type: boolean
                                    tableType:
                                      description: 'tableType is the partition table
                                        type: mbr or gpt. Defaults to mbr. Ignition
                                        always uses gpt.'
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
                            description: downloadOptions specifies how the downloaded
                              k0s binary is verified.
                            minProperties: 1
                            properties:
                              checksums:
                                description: |-
                                  checksums are the SHA-256 checksums of the k0s binary, one per architecture. k0s is not installed if the checksum
                                  differs or the machine's architecture is not listed. By default, an official release is verified against its
                                  published checksum, and an http or https downloadURL is not verified.
                                items:
                                  description: Checksum is the SHA-256 checksum of
                                    the k0s binary for one architecture.
                                  properties:
                                    arch:
                                      description: 'arch is the architecture of the
                                        machine: amd64, arm64 or arm.'
                                      enum:
                                      - amd64
                                      - arm64
                                      - arm
                                      type: string
                                    sha256:
                                      description: sha256 is the checksum of the k0s
                                        binary, as 64 lowercase hexadecimal digits.
                                      maxLength: 64
                                      minLength: 1
                                      type: string
                                      x-kubernetes-validations:
                                      - message: sha256 must be 64 lowercase hexadecimal
                                          digits, as printed by sha256sum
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
                            - message: downloadURL must start with http:// or https://,
                                or have the form oci://registry/repository@sha256:digest
                              rule: self.matches('^(https?://|$)') || self.matches('^oci://[^/@]+/[^@]+@sha256:[0-9a-f]{64}$')
                            - message: downloadURL must not contain spaces, control
                                characters or non-ASCII characters; percent-encode
                                them
                              rule: self.matches('^[!-~]*$')
                            - message: downloadURL supports only the placeholders
                                {version} and {arch}
                              rule: '!self.replace(''{version}'', "").replace(''{arch}'',
                                "").matches(''[{}]'')'
                          files:
                            description: files are written to the machine before preK0sCommands
                              run.
                            items:
                              description: File is a file to write to the machine.
                              properties:
                                append:
                                  description: append specifies whether to append
                                    the content to an existing file instead of replacing
                                    the file. Defaults to false.
                                  type: boolean
                                content:
                                  description: content is the inline content of the
                                    file. Exactly one of content and contentFrom must
                                    be set.
                                  maxLength: 524288
                                  type: string
                                contentFrom:
                                  description: |-
                                    contentFrom references the content in a Secret or ConfigMap in the config's namespace.
                                    The content is read when the bootstrap data is generated.
                                  properties:
                                    configMapRef:
                                      description: configMapRef selects a key of a
                                        ConfigMap.
                                      properties:
                                        key:
                                          description: key is the data key to read
                                            from the Secret or ConfigMap.
                                          maxLength: 253
                                          minLength: 1
                                          type: string
                                          x-kubernetes-validations:
                                          - message: key must contain only letters,
                                              digits, dashes, underscores and dots
                                            rule: self.matches('^[-._a-zA-Z0-9]+$')
                                        name:
                                          description: name is the name of the Secret
                                            or ConfigMap.
                                          maxLength: 253
                                          minLength: 1
                                          type: string
                                          x-kubernetes-validations:
                                          - message: name must be a valid object name;
                                              use lowercase letters, digits, dashes
                                              and dots
                                            rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$')
                                      required:
                                      - key
                                      - name
                                      type: object
                                    secretRef:
                                      description: secretRef selects a key of a Secret.
                                      properties:
                                        key:
                                          description: key is the data key to read
                                            from the Secret or ConfigMap.
                                          maxLength: 253
                                          minLength: 1
                                          type: string
                                          x-kubernetes-validations:
                                          - message: key must contain only letters,
                                              digits, dashes, underscores and dots
                                            rule: self.matches('^[-._a-zA-Z0-9]+$')
                                        name:
                                          description: name is the name of the Secret
                                            or ConfigMap.
                                          maxLength: 253
                                          minLength: 1
                                          type: string
                                          x-kubernetes-validations:
                                          - message: name must be a valid object name;
                                              use lowercase letters, digits, dashes
                                              and dots
                                            rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$')
                                      required:
                                      - key
                                      - name
                                      type: object
                                  type: object
                                  x-kubernetes-validations:
                                  - message: exactly one of secretRef and configMapRef
                                      must be set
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
                                  description: owner is the owner of the file, in
                                    the form user or user:group. Defaults to root:root.
                                  maxLength: 65
                                  minLength: 1
                                  type: string
                                  x-kubernetes-validations:
                                  - message: owner must have the form user or user:group
                                    rule: self.matches('^[a-z_][a-z0-9_-]*(:[a-z_][a-z0-9_-]*)?$')
                                path:
                                  description: path is the absolute path of the file
                                    on the machine.
                                  maxLength: 512
                                  minLength: 1
                                  type: string
                                  x-kubernetes-validations:
                                  - message: path must be the absolute path of a file
                                    rule: self.startsWith('/') && !self.endsWith('/')
                                  - message: path must not contain empty, '.' or '..'
                                      segments
                                    rule: '!self.matches(''//|/[.]{1,2}(/|$)'')'
                                  - message: path must contain only printable ASCII
                                      characters
                                    rule: self.matches('^[ -~]*$')
                                  - message: path is reserved by k0smotron; choose
                                      another path
                                    rule: '!self.startsWith(''/etc/k0smotron/'') &&
                                      !self.startsWith(''/var/lib/k0smotron/'') &&
                                      !self.startsWith(''/run/cluster-api/'') && !self.startsWith(''/run/k0smotron/'')
                                      && !(self in [''/etc/systemd/system/k0smotron-bootstrap.service'',
                                      ''/var/log/k0smotron-bootstrap.log''])'
                                permissions:
                                  description: |-
                                    permissions are the octal permissions of the file, such as 0640.
                                    Defaults to 0600 for content from a Secret, and to 0644 otherwise.
                                  maxLength: 64
                                  type: string
                                  x-kubernetes-validations:
                                  - message: permissions must be three or four octal
                                      digits, such as 0640
                                    rule: self.matches('^([0-7]{3,4})?$')
                              required:
                              - path
                              type: object
                              x-kubernetes-validations:
                              - message: exactly one of content and contentFrom must
                                  be set for a file
                                rule: has(self.content) != has(self.contentFrom)
                            maxItems: 100
                            type: array
                            x-kubernetes-list-map-keys:
                            - path
                            x-kubernetes-list-type: map
                          ignition:
                            description: ignition must not be set. Use provisioner.ignition
                              instead.
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          imageBundles:
                            description: |-
                              imageBundles are container image archives that the machine downloads and k0s imports at startup. Use them on
                              machines without access to a registry.
                            items:
                              description: ImageBundle is an archive of container
                                images.
                              properties:
                                sha256:
                                  description: |-
                                    sha256 is the checksum of the archive, as 64 lowercase hexadecimal digits. If it is unset, an http or https download
                                    is not verified. An oci download is always verified against its digest.
                                  maxLength: 64
                                  minLength: 1
                                  type: string
                                  x-kubernetes-validations:
                                  - message: sha256 must be 64 lowercase hexadecimal
                                      digits, as printed by sha256sum
                                    rule: self.matches('^[0-9a-f]{64}$')
                                url:
                                  description: url is the http, https or oci URL of
                                    the archive. As in downloadURL, {version} and
                                    {arch} are replaced.
                                  maxLength: 2048
                                  minLength: 1
                                  type: string
                                  x-kubernetes-validations:
                                  - message: url must start with http:// or https://,
                                      or have the form oci://registry/repository@sha256:digest
                                    rule: self.matches('^https?://[!-~]+$') || self.matches('^oci://[^/@]+/[^@]+@sha256:[0-9a-f]{64}$')
                                  - message: url must not contain spaces or placeholders
                                      other than {version} and {arch}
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
                            description: k0sInstallDir is the directory that contains
                              the k0s binary. Defaults to /usr/local/bin, or to /opt/bin
                              on Flatcar.
                            maxLength: 255
                            type: string
                            x-kubernetes-validations:
                            - message: k0sInstallDir must be an absolute path without
                                a trailing slash; use only letters, digits, dots,
                                dashes and underscores
                              rule: self.matches('^(/[A-Za-z0-9_.-]+)*$') && !self.matches('/[.]{1,2}(/|$)')
                          kineDataSourceSecret:
                            description: |-
                              kineDataSourceSecret selects a Secret key that contains the kine data source, such as
                              postgres://user:password@host:5432/database. It replaces spec.storage.kine.dataSource in the k0s field. Changing the
                              Secret does not affect existing machines.
                            properties:
                              key:
                                description: key is the data key to read from the
                                  Secret or ConfigMap.
                                maxLength: 253
                                minLength: 1
                                type: string
                                x-kubernetes-validations:
                                - message: key must contain only letters, digits,
                                    dashes, underscores and dots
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
                          mounts:
                            description: |-
                              mounts are the file systems to mount on every boot. Each item lists the fields of an /etc/fstab entry: the device (or
                              LABEL=name), the mount point, the file system type, and the options.
                            items:
                              description: MountPoint lists the fields of an /etc/fstab
                                entry.
                              items:
                                maxLength: 512
                                minLength: 1
                                type: string
                              maxItems: 6
                              minItems: 2
                              type: array
                              x-kubernetes-validations:
                              - message: the second item of a mount must be the absolute
                                  path of the mount point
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
                                description: cidr selects the first global address
                                  in this range, such as 10.0.0.0/24.
                                maxLength: 43
                                minLength: 1
                                type: string
                                x-kubernetes-validations:
                                - message: must be an IP range in CIDR notation, such
                                    as 10.0.0.0/24
                                  rule: isCIDR(self)
                              interface:
                                description: interface selects the first global IPv4
                                  address of this network interface, such as eth1.
                                  For IPv6, use cidr.
                                maxLength: 15
                                minLength: 1
                                pattern: ^[A-Za-z0-9][A-Za-z0-9_.-]*$
                                type: string
                            type: object
                            x-kubernetes-validations:
                            - message: interface and cidr are mutually exclusive;
                                remove one of them
                              rule: '!has(self.interface) || !has(self.cidr)'
                          ntp:
                            description: ntp configures time synchronization.
                            minProperties: 1
                            properties:
                              enabled:
                                description: enabled specifies whether to configure
                                  NTP. If false, the machine image's settings are
                                  used. Defaults to true.
                                type: boolean
                              servers:
                                description: servers are the hostnames or IP addresses
                                  of the NTP servers.
                                items:
                                  maxLength: 253
                                  minLength: 1
                                  type: string
                                maxItems: 100
                                minItems: 1
                                type: array
                                x-kubernetes-list-type: atomic
                                x-kubernetes-validations:
                                - message: each NTP server must be a hostname or an
                                    IP address
                                  rule: self.all(s, s.matches('^[A-Za-z0-9.:-]+$'))
                            type: object
                          postK0sCommands:
                            description: postK0sCommands run in order after the machine
                              has joined. They are run and retried like preK0sCommands.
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
                            description: preInstalledK0s specifies that the machine
                              image already contains k0s, so k0s is not downloaded.
                              Defaults to false.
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
                            description: provisioner selects the user data format
                              (cloud-config or Ignition) and specifies additional
                              user data.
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
                                        description: key is the data key to read from
                                          the Secret or ConfigMap.
                                        maxLength: 253
                                        minLength: 1
                                        type: string
                                        x-kubernetes-validations:
                                        - message: key must contain only letters,
                                            digits, dashes, underscores and dots
                                          rule: self.matches('^[-._a-zA-Z0-9]+$')
                                      name:
                                        description: name is the name of the Secret
                                          or ConfigMap.
                                        maxLength: 253
                                        minLength: 1
                                        type: string
                                        x-kubernetes-validations:
                                        - message: name must be a valid object name;
                                            use lowercase letters, digits, dashes
                                            and dots
                                          rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$')
                                    required:
                                    - key
                                    - name
                                    type: object
                                  secretRef:
                                    description: secretRef selects a key of a Secret.
                                    properties:
                                      key:
                                        description: key is the data key to read from
                                          the Secret or ConfigMap.
                                        maxLength: 253
                                        minLength: 1
                                        type: string
                                        x-kubernetes-validations:
                                        - message: key must contain only letters,
                                            digits, dashes, underscores and dots
                                          rule: self.matches('^[-._a-zA-Z0-9]+$')
                                      name:
                                        description: name is the name of the Secret
                                          or ConfigMap.
                                        maxLength: 253
                                        minLength: 1
                                        type: string
                                        x-kubernetes-validations:
                                        - message: name must be a valid object name;
                                            use lowercase letters, digits, dashes
                                            and dots
                                          rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$')
                                    required:
                                    - key
                                    - name
                                    type: object
                                type: object
                                x-kubernetes-validations:
                                - message: exactly one of secretRef and configMapRef
                                    must be set
                                  rule: has(self.secretRef) != has(self.configMapRef)
                              ignition:
                                description: ignition contains Ignition settings.
                                  It requires type to be ignition.
                                minProperties: 1
                                properties:
                                  additionalConfig:
                                    description: additionalConfig is an Ignition config
                                      in JSON that is merged into the generated config.
                                    maxLength: 524288
                                    type: string
                                    x-kubernetes-validations:
                                    - message: additionalConfig must be Ignition JSON;
                                        convert a Butane config with `butane --strict
                                        config.bu` and use the output
                                      rule: self.matches('^($|[ \n\r\t]*[{])')
                                  variant:
                                    description: |-
                                      variant is the operating system: flatcar, fcos, openshift, r4e or fiot. All variants except flatcar are treated as
                                      Fedora CoreOS. Defaults to flatcar.
                                    maxLength: 64
                                    minLength: 1
                                    type: string
                                    x-kubernetes-validations:
                                    - message: variant must be flatcar, fcos, openshift,
                                        r4e or fiot
                                      rule: self in ['flatcar', 'fcos', 'openshift',
                                        'r4e', 'fiot']
                                  version:
                                    description: |-
                                      version is the Butane specification version. It is accepted for compatibility and has no effect. The generated user
                                      data works with Ignition 2.14 and later.
                                    maxLength: 64
                                    minLength: 1
                                    type: string
                                type: object
                              platform:
                                description: platform is the operating system of the
                                  machine. The default and only supported value is
                                  linux.
                                maxLength: 64
                                minLength: 1
                                type: string
                                x-kubernetes-validations:
                                - message: platform must be linux; Windows machines
                                    are not supported
                                  rule: self == 'linux'
                              type:
                                description: |-
                                  type is the user data format: cloud-config for cloud-init, or ignition for Flatcar and Fedora CoreOS.
                                  Defaults to cloud-config.
                                maxLength: 64
                                minLength: 1
                                type: string
                                x-kubernetes-validations:
                                - message: type must be cloud-config or ignition;
                                    Windows machines are not supported
                                  rule: self in ['cloud-config', 'ignition']
                            type: object
                            x-kubernetes-validations:
                            - message: the ignition field requires type ignition;
                                set the type or remove the field
                              rule: '!has(self.ignition) || has(self.type) && self.type
                                == ''ignition'''
                          proxy:
                            description: |-
                              proxy is the HTTP proxy for downloading k0s, image bundles and container images. It is also set in the environment of
                              preK0sCommands and postK0sCommands. Traffic within the cluster does not use the proxy.
                            minProperties: 1
                            properties:
                              httpProxy:
                                description: httpProxy is the URL of the proxy for
                                  HTTP requests.
                                maxLength: 2048
                                minLength: 1
                                type: string
                                x-kubernetes-validations:
                                - message: must be a URL such as http://proxy.example.com:3128;
                                    credentials are not allowed because the spec is
                                    not stored as a Secret
                                  rule: self.matches('^https?://[!-?A-~]+$')
                              httpsProxy:
                                description: httpsProxy is the URL of the proxy for
                                  HTTPS requests.
                                maxLength: 2048
                                minLength: 1
                                type: string
                                x-kubernetes-validations:
                                - message: must be a URL such as http://proxy.example.com:3128;
                                    credentials are not allowed because the spec is
                                    not stored as a Secret
                                  rule: self.matches('^https?://[!-?A-~]+$')
                              noProxy:
                                description: noProxy lists the hosts, domains and
                                  networks that bypass the proxy.
                                items:
                                  maxLength: 253
                                  minLength: 1
                                  type: string
                                maxItems: 100
                                minItems: 1
                                type: array
                                x-kubernetes-list-type: atomic
                                x-kubernetes-validations:
                                - message: each noProxy item must be one host, domain
                                    or network, without commas or spaces
                                  rule: self.all(h, h.matches('^[!-+.-~-]+$'))
                            type: object
                          secretMetadata:
                            description: secretMetadata contains additional labels
                              and annotations for the bootstrap data Secret.
                            properties:
                              annotations:
                                additionalProperties:
                                  description: AnnotationValue is the value of an
                                    annotation.
                                  maxLength: 65536
                                  type: string
                                description: annotations are additional annotations
                                  for the bootstrap data Secret.
                                maxProperties: 64
                                type: object
                                x-kubernetes-validations:
                                - message: annotation keys must be qualified names;
                                    use at most 63 letters, digits, dashes, underscores
                                    and dots, with an optional prefix such as example.com/
                                  rule: self.all(k, k.indexOf('/') <= 253 && k.matches('^([A-Za-z0-9]([-A-Za-z0-9]*[A-Za-z0-9])?([.][A-Za-z0-9]([-A-Za-z0-9]*[A-Za-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))
                                - message: annotations in the k0smotron.io domain
                                    are reserved; remove them
                                  rule: self.all(k, !k.matches('^([^/]*[.])?k0smotron[.]io/'))
                                - message: annotations must not exceed 255 KiB in
                                    total
                                  rule: self.map(k, bytes(k).size() + bytes(self[k]).size()).sum()
                                    <= 261120
                              labels:
                                additionalProperties:
                                  description: LabelValue is the value of a label.
                                  maxLength: 63
                                  pattern: ^([A-Za-z0-9]([-A-Za-z0-9_.]*[A-Za-z0-9])?)?$
                                  type: string
                                description: labels are additional labels for the
                                  bootstrap data Secret.
                                maxProperties: 64
                                type: object
                                x-kubernetes-validations:
                                - message: label keys must be qualified names; use
                                    at most 63 letters, digits, dashes, underscores
                                    and dots, with an optional prefix such as example.com/
                                  rule: self.all(k, k.indexOf('/') <= 253 && k.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))
                                - message: labels in the cluster.x-k8s.io and k0smotron.io
                                    domains are reserved; remove them
                                  rule: self.all(k, k.startsWith('clusterctl.cluster.x-k8s.io/')
                                    || !k.matches('^([^/]*[.])?(cluster[.]x-k8s[.]io|k0smotron[.]io)/'))
                            type: object
                          tunneling:
                            description: tunneling is not supported and must not be
                              set. Controllers must be able to reach each other directly.
                            type: object
                            x-kubernetes-preserve-unknown-fields: true
                          useSystemHostname:
                            description: |-
                              useSystemHostname specifies whether the Node is named after the machine's hostname, which cloud providers usually
                              expect. If false, the Node is named after its Machine. Defaults to true. Instances of a MachinePool always use their hostname.
                            type: boolean
                          users:
                            description: users are the user accounts to create. If
                              any are specified, cloud-init does not create the image's
                              default user.
                            items:
                              description: User is a user account on the machine.
                              properties:
                                gecos:
                                  description: gecos is the user's full name.
                                  maxLength: 256
                                  minLength: 1
                                  type: string
                                groups:
                                  description: groups is a comma-separated list of
                                    supplementary groups. With Ignition, the groups
                                    must already exist.
                                  maxLength: 256
                                  minLength: 1
                                  type: string
                                homeDir:
                                  description: homeDir is the user's home directory.
                                    Defaults to /home/<name>.
                                  maxLength: 256
                                  minLength: 1
                                  type: string
                                lockPassword:
                                  description: lockPassword specifies whether password
                                    login is disabled. Defaults to true.
                                  type: boolean
                                name:
                                  description: name is the user's login name.
                                  maxLength: 32
                                  minLength: 1
                                  type: string
                                  x-kubernetes-validations:
                                  - message: name must be a valid user name; use lowercase
                                      letters, digits, dashes and underscores, starting
                                      with a letter or underscore
                                    rule: self.matches('^[a-z_][a-z0-9_-]*$')
                                passwd:
                                  description: |-
                                    passwd is the password hash, as printed by `mkpasswd --method=SHA-512`. Password login also requires lockPassword to
                                    be false.
                                  maxLength: 256
                                  minLength: 1
                                  type: string
                                passwdFrom:
                                  description: passwdFrom references the password
                                    hash in a Secret in the config's namespace.
                                  properties:
                                    secret:
                                      description: secret selects the Secret key that
                                        contains the password hash.
                                      properties:
                                        key:
                                          description: key is the data key to read
                                            from the Secret or ConfigMap.
                                          maxLength: 253
                                          minLength: 1
                                          type: string
                                          x-kubernetes-validations:
                                          - message: key must contain only letters,
                                              digits, dashes, underscores and dots
                                            rule: self.matches('^[-._a-zA-Z0-9]+$')
                                        name:
                                          description: name is the name of the Secret
                                            or ConfigMap.
                                          maxLength: 253
                                          minLength: 1
                                          type: string
                                          x-kubernetes-validations:
                                          - message: name must be a valid object name;
                                              use lowercase letters, digits, dashes
                                              and dots
                                            rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$')
                                      required:
                                      - key
                                      - name
                                      type: object
                                  required:
                                  - secret
                                  type: object
                                primaryGroup:
                                  description: primaryGroup is the user's primary
                                    group. Defaults to a group named after the user.
                                  maxLength: 256
                                  minLength: 1
                                  type: string
                                shell:
                                  description: shell is the login shell.
                                  maxLength: 256
                                  minLength: 1
                                  type: string
                                sshAuthorizedKeys:
                                  description: sshAuthorizedKeys are the SSH public
                                    keys that may log in as this user.
                                  items:
                                    maxLength: 2048
                                    minLength: 1
                                    type: string
                                  maxItems: 100
                                  minItems: 1
                                  type: array
                                  x-kubernetes-list-type: atomic
                                sudo:
                                  description: sudo is the user's sudoers rule, such
                                    as ALL=(ALL) NOPASSWD:ALL.
                                  maxLength: 256
                                  minLength: 1
                                  type: string
                              required:
                              - name
                              type: object
                              x-kubernetes-validations:
                              - message: passwd and passwdFrom are mutually exclusive;
                                  remove one of them
                                rule: '!(has(self.passwd) && has(self.passwdFrom))'
                            maxItems: 100
                            minItems: 1
                            type: array
                            x-kubernetes-list-map-keys:
                            - name
                            x-kubernetes-list-type: map
                          workingDir:
                            description: workingDir is the directory for the join
                              token and k0s.yaml. Defaults to /etc/k0s.
                            maxLength: 255
                            type: string
                            x-kubernetes-validations:
                            - message: workingDir must be an absolute path without
                                a trailing slash; use only letters, digits, dots,
                                dashes and underscores
                              rule: self.matches('^(/[A-Za-z0-9_.-]+)*$') && !self.matches('/[.]{1,2}(/|$)')
                        type: object
                        x-kubernetes-validations:
                        - message: files must not include k0s.yaml in workingDir (default
                            /etc/k0s); move its content to the k0s field
                          rule: '!has(self.files) || self.files.all(f, f.path != (has(self.workingDir)
                            && self.workingDir.size() > 0 ? self.workingDir : ''/etc/k0s'')
                            + ''/k0s.yaml'')'
                        - message: preInstalledK0s and downloadURL are mutually exclusive;
                            remove downloadURL if the machine image contains k0s
                          rule: '!(has(self.preInstalledK0s) && self.preInstalledK0s
                            && has(self.downloadURL) && self.downloadURL.size() >
                            0)'
                        - message: preInstalledK0s and downloadOptions are mutually
                            exclusive; remove downloadOptions if the machine image
                            contains k0s
                          rule: '!(has(self.preInstalledK0s) && self.preInstalledK0s
                            && has(self.downloadOptions))'
                        - message: k0sInstallDir must not be under /usr, which is
                            read-only on Flatcar; remove the field to use /opt/bin
                          rule: '!has(self.k0sInstallDir) || !self.k0sInstallDir.startsWith(''/usr/'')
                            || !has(self.provisioner) || !has(self.provisioner.type)
                            || self.provisioner.type != ''ignition'' || has(self.provisioner.ignition)
                            && has(self.provisioner.ignition.variant) && self.provisioner.ignition.variant
                            != ''flatcar'''
                        - message: files must not include join-token in workingDir
                            (default /etc/k0s); k0smotron writes that file, so choose
                            another path
                          rule: '!has(self.files) || self.files.all(f, f.path != (has(self.workingDir)
                            && self.workingDir.size() > 0 ? self.workingDir : ''/etc/k0s'')
                            + ''/join-token'')'
                        - fieldPath: .tunneling
                          message: tunneling is not supported; remove tunneling and
                            ensure that controllers can reach each other directly
                          rule: '!has(self.tunneling)'
                        - fieldPath: .ignition
                          message: this field has moved to provisioner.ignition; use
                            that field and set provisioner.type to ignition
                          rule: '!has(self.ignition)'
                        - fieldPath: .customUserDataRef
                          message: this field has moved to provisioner.customUserDataRef;
                            use that field instead
                          rule: '!has(self.customUserDataRef)'
                        - fieldPath: .preStartCommands
                          message: this field was renamed to preK0sCommands; use the
                            new name
                          rule: '!has(self.preStartCommands)'
                        - fieldPath: .postStartCommands
                          message: this field was renamed to postK0sCommands; use
                            the new name
                          rule: '!has(self.postStartCommands)'
                        - message: Ignition does not support replaceFS or the partitions
                            auto and any in diskSetup.filesystems; remove replaceFS
                            and specify the partition number
                          rule: '!has(self.provisioner) || !has(self.provisioner.type)
                            || self.provisioner.type != ''ignition'' || !has(self.diskSetup)
                            || !has(self.diskSetup.filesystems) || self.diskSetup.filesystems.all(f,
                            !has(f.replaceFS) && (!has(f.partition) || !f.partition.startsWith(''a'')))'
                      konnectivity:
                        description: |-
                          konnectivity selects how API servers reach kubelets, pods and webhooks: through konnectivity (Enabled), which requires
                          port 8132 on the load balancer, or directly (Disabled). Defaults to Disabled if the controllers are Nodes when the
                          control plane is created, and to Enabled otherwise. Changing it replaces the Machines.
                        enum:
                        - Enabled
                        - Disabled
                        type: string
                      kubeconfigSecretMetadata:
                        description: kubeconfigSecretMetadata contains labels and
                          annotations for the cluster's kubeconfig Secret.
                        properties:
                          annotations:
                            additionalProperties:
                              description: AnnotationValue is the value of an annotation.
                              maxLength: 65536
                              type: string
                            description: annotations are additional annotations for
                              the bootstrap data Secret.
                            maxProperties: 64
                            type: object
                            x-kubernetes-validations:
                            - message: annotation keys must be qualified names; use
                                at most 63 letters, digits, dashes, underscores and
                                dots, with an optional prefix such as example.com/
                              rule: self.all(k, k.indexOf('/') <= 253 && k.matches('^([A-Za-z0-9]([-A-Za-z0-9]*[A-Za-z0-9])?([.][A-Za-z0-9]([-A-Za-z0-9]*[A-Za-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))
                            - message: annotations in the k0smotron.io domain are
                                reserved; remove them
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
                            description: labels are additional labels for the bootstrap
                              data Secret.
                            maxProperties: 64
                            type: object
                            x-kubernetes-validations:
                            - message: label keys must be qualified names; use at
                                most 63 letters, digits, dashes, underscores and dots,
                                with an optional prefix such as example.com/
                              rule: self.all(k, k.indexOf('/') <= 253 && k.matches('^([a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$'))
                            - message: labels in the cluster.x-k8s.io and k0smotron.io
                                domains are reserved; remove them
                              rule: self.all(k, k.startsWith('clusterctl.cluster.x-k8s.io/')
                                || !k.matches('^([^/]*[.])?(cluster[.]x-k8s[.]io|k0smotron[.]io)/'))
                        type: object
                      machineNaming:
                        description: machineNaming configures the names of new Machines.
                        minProperties: 1
                        properties:
                          template:
                            description: |-
                              template is the pattern for the names of new Machines. It must contain {{ "{{" }} .random }} (five random characters)
                              exactly once, and may contain {{ "{{" }} .cluster.name }} and {{ "{{" }} .k0sControlPlane.name }}. Names are truncated to 63
                              characters. Defaults to {{ "{{" }} .k0sControlPlane.name }}-{{ "{{" }} .random }}.
                            maxLength: 256
                            minLength: 1
                            type: string
                            x-kubernetes-validations:
                            - message: machineNaming.template may contain only lowercase
                                letters, digits, dashes and the placeholders {{ "{{" }} .random
                                }}, {{ "{{" }} .cluster.name }} and {{ "{{" }} .k0sControlPlane.name
                                }}
                              rule: self.matches('^([a-z0-9-]|[{][{] *[.](random|cluster[.]name|k0sControlPlane[.]name)
                                *[}][}])+$')
                            - message: machineNaming.template must contain {{ "{{" }} .random
                                }} exactly once, so that Machine names are unique
                              rule: self.split('.random').size() == 2
                            - message: machineNaming.template must not begin or end
                                with a dash
                              rule: '!self.startsWith(''-'') && !self.endsWith(''-'')'
                        type: object
                      machineTemplate:
                        description: machineTemplate describes the Machines.
                        minProperties: 1
                        properties:
                          metadata:
                            description: |-
                              metadata contains labels and annotations for the Machines, their bootstrap configs and their infrastructure
                              machines.
                            minProperties: 1
                            properties:
                              annotations:
                                additionalProperties:
                                  type: string
                                description: |-
                                  annotations is an unstructured key value map stored with a resource that may be
                                  set by external tools to store and retrieve arbitrary metadata. They are not
                                  queryable and should be preserved when modifying objects.
                                  More info: http://kubernetes.io/docs/user-guide/annotations
                                type: object
                              labels:
                                additionalProperties:
                                  type: string
                                description: |-
                                  labels is a map of string keys and values that can be used to organize and categorize
                                  (scope and select) objects. May match selectors of replication controllers
                                  and services.
                                  More info: http://kubernetes.io/docs/user-guide/labels
                                type: object
                            type: object
                          spec:
                            description: spec describes the Machines. The infrastructure
                              comes from the ClusterClass.
                            minProperties: 1
                            properties:
                              deletion:
                                description: deletion contains the timeouts for draining
                                  and deleting the Node of a deleted Machine.
                                minProperties: 1
                                properties:
                                  nodeDeletionTimeoutSeconds:
                                    description: |-
                                      nodeDeletionTimeoutSeconds is how long Cluster API retries deleting the Node. 0 means no limit. If unset, Cluster
                                      API's default applies.
                                    format: int32
                                    minimum: 0
                                    type: integer
                                  nodeDrainTimeoutSeconds:
                                    description: nodeDrainTimeoutSeconds is the maximum
                                      time to spend draining the Node. Defaults to
                                      0, which means no limit.
                                    format: int32
                                    minimum: 0
                                    type: integer
                                  nodeVolumeDetachTimeoutSeconds:
                                    description: |-
                                      nodeVolumeDetachTimeoutSeconds is the maximum time to wait for volumes to detach. Defaults to 0, which means no
                                      limit.
                                    format: int32
                                    minimum: 0
                                    type: integer
                                type: object
                              readinessGates:
                                description: readinessGates lists additional conditions
                                  to include in the Ready condition of each Machine.
                                items:
                                  description: MachineReadinessGate contains the type
                                    of a Machine condition to be used as a readiness
                                    gate.
                                  properties:
                                    conditionType:
                                      description: |-
                                        conditionType refers to a condition with matching type in the Machine's condition list.
                                        If the conditions doesn't exist, it will be treated as unknown.
                                        Note: Both Cluster API conditions or conditions added by 3rd party controllers can be used as readiness gates.
                                      maxLength: 316
                                      minLength: 1
                                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                                      type: string
                                    polarity:
                                      description: |-
                                        polarity of the conditionType specified in this readinessGate.
                                        Valid values are Positive, Negative and omitted.
                                        When omitted, the default behaviour will be Positive.
                                        A positive polarity means that the condition should report a true status under normal conditions.
                                        A negative polarity means that the condition should report a false status under normal conditions.
                                      enum:
                                      - Positive
                                      - Negative
                                      type: string
                                  required:
                                  - conditionType
                                  type: object
                                maxItems: 32
                                minItems: 1
                                type: array
                                x-kubernetes-list-map-keys:
                                - conditionType
                                x-kubernetes-list-type: map
                              taints:
                                description: taints are the taints that Cluster API
                                  maintains on the Nodes of the controllers.
                                items:
                                  description: MachineTaint defines a taint equivalent
                                    to corev1.Taint, but additionally having a propagation
                                    field.
                                  properties:
                                    effect:
                                      description: effect is the effect for the taint.
                                        Valid values are NoSchedule, PreferNoSchedule
                                        and NoExecute.
                                      enum:
                                      - NoSchedule
                                      - PreferNoSchedule
                                      - NoExecute
                                      type: string
                                    key:
                                      description: |-
                                        key is the taint key to be applied to a node.
                                        Must be a valid qualified name of maximum size 63 characters
                                        with an optional subdomain prefix of maximum size 253 characters,
                                        separated by a `/`.
                                      maxLength: 317
                                      minLength: 1
                                      pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*\/)?([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9]$
                                      type: string
                                    propagation:
                                      description: |-
                                        propagation defines how this taint should be propagated to nodes.
                                        Valid values are 'Always' and 'OnInitialization'.
                                        Always: The taint will be continuously reconciled. If it is not set for a node, it will be added during reconciliation.
                                        OnInitialization: The taint will be added during node initialization. If it gets removed from the node later on it will not get added again.
                                      enum:
                                      - Always
                                      - OnInitialization
                                      type: string
                                    value:
                                      description: |-
                                        value is the taint value corresponding to the taint key.
                                        It must be a valid label value of maximum size 63 characters.
                                      maxLength: 63
                                      minLength: 1
                                      pattern: ^(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])?$
                                      type: string
                                  required:
                                  - effect
                                  - key
                                  - propagation
                                  type: object
                                maxItems: 64
                                minItems: 1
                                type: array
                                x-kubernetes-list-map-keys:
                                - key
                                - effect
                                x-kubernetes-list-type: map
                            type: object
                        type: object
                      remediation:
                        description: remediation limits the automatic replacement
                          of unhealthy Machines.
                        minProperties: 1
                        properties:
                          maxRetry:
                            description: |-
                              maxRetry is the maximum number of consecutive retries. A retry occurs when the replacement for an unhealthy Machine
                              also fails. 0 disables retries. Defaults to unlimited.
                            format: int32
                            minimum: 0
                            type: integer
                          minHealthyPeriodSeconds:
                            description: |-
                              minHealthyPeriodSeconds is how long a replacement Machine must be healthy before a failure counts as a new
                              remediation instead of a retry. Defaults to 3600.
                            format: int32
                            minimum: 0
                            type: integer
                          retryPeriodSeconds:
                            description: |-
                              retryPeriodSeconds is the minimum time between a remediation and its retry. Defaults to the manager's join timeout
                              (15 minutes), doubled for each further retry up to one day.
                            format: int32
                            minimum: 0
                            type: integer
                        type: object
                      rollout:
                        description: rollout configures time-based replacement of
                          Machines, without any other change to the spec.
                        minProperties: 1
                        properties:
                          after:
                            description: after triggers a rollout at the given time.
                              Every Machine that was created before that time is replaced.
                            format: date-time
                            type: string
                          before:
                            description: before triggers a rollout before certificates
                              expire.
                            minProperties: 1
                            properties:
                              certificatesExpiryDays:
                                description: |-
                                  certificatesExpiryDays replaces a Machine this many days before its k0s certificates expire. The certificates are
                                  valid for one year by default. If unset, certificate expiry does not trigger a rollout.
                                format: int32
                                maximum: 180
                                minimum: 7
                                type: integer
                            type: object
                        type: object
                      secretsEncryption:
                        description: |-
                          secretsEncryption encrypts Secrets at rest. Adding it or rotating the key replaces every Machine twice. Removing it
                          decrypts the Secrets. It cannot be combined with the API server flag encryption-provider-config.
                        properties:
                          keyGeneration:
                            description: |-
                              keyGeneration selects the key, which the provider generates. Start with 1, and raise it to rotate the key. Lowering
                              it has no effect.
                            format: int32
                            maximum: 200
                            minimum: 1
                            type: integer
                        required:
                        - keyGeneration
                        type: object
                      updateStrategy:
                        description: |-
                          updateStrategy specifies how Machines are updated: Recreate, RecreateDeleteFirst or InPlace. If unset, the
                          K0sControlPlane defaults to Recreate.
                        maxLength: 32
                        minLength: 1
                        type: string
                        x-kubernetes-validations:
                        - message: updateStrategy must be Recreate, RecreateDeleteFirst
                            or InPlace
                          rule: self in ['InPlace', 'Recreate', 'RecreateDeleteFirst']
                      version:
                        description: |-
                          version is accepted for compatibility with k0sproject's k0smotron and has no effect. Cluster API overwrites it with
                          spec.topology.version of the Cluster.
                        maxLength: 64
                        minLength: 1
                        type: string
                    type: object
                type: object
            required:
            - template
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources: {}
