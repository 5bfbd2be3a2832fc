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
  name: k0srestores.controlplane.cluster.x-k8s.io
spec:
  group: controlplane.cluster.x-k8s.io
  names:
    categories:
    - cluster-api
    kind: K0sRestore
    listKind: K0sRestoreList
    plural: k0srestores
    shortNames:
    - k0sr
    singular: k0srestore
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Cluster
      jsonPath: .spec.clusterName
      name: Cluster
      type: string
    - description: Status of the Restored condition
      jsonPath: .status.conditions[?(@.type=='Restored')].status
      name: Restored
      type: string
    - description: Reason of the Restored condition
      jsonPath: .status.conditions[?(@.type=='Restored')].reason
      name: Reason
      type: string
    - description: Time since creation
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    - description: Path of the snapshot
      jsonPath: .spec.snapshot
      name: Snapshot
      type: string
    - description: Message of the Restored condition
      jsonPath: .status.conditions[?(@.type=='Restored')].message
      name: Message
      priority: 10
      type: string
    name: v1beta2
    schema:
      openAPIV3Schema:
        description: |-
          K0sRestore replaces all controllers of a K0sControlPlane and starts the new ones from a snapshot. It runs at most once.
          Deleting it cancels the restore, unless a controller is already being terminated.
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
            description: spec is the request. Immutable.
            properties:
              clusterName:
                description: clusterName is the name of a Cluster in the same namespace
                  whose K0sControlPlane has spec.backup.
                maxLength: 63
                minLength: 1
                pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                type: string
              confirmation:
                description: |-
                  confirmation is the value that kubectl create --dry-run=server prints for this request. It can be used once. A request
                  without the current value is skipped.
                maxLength: 64
                minLength: 1
                type: string
              mode:
                description: |-
                  mode is Rollback for a working cluster, which is backed up first. ControllersLost states that the controllers cannot
                  be recovered: they are deleted without a backup, unless the cluster responds. Defaults to Rollback.
                enum:
                - Rollback
                - ControllersLost
                type: string
              snapshot:
                description: snapshot is the path of the snapshot in the location
                  of spec.backup, as shown by kubectl get k0sbackups.
                maxLength: 1024
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: snapshot must be a relative path without '..' or '$', for
                    example default/tiger/5f0e3c52a1/20261220T101500Z-48213.db
                  rule: '!self.startsWith(''/'') && !self.contains(''..'') && !self.contains(''$'')'
              version:
                description: |-
                  version returns the cluster to the minor version of the snapshot. The restore then waits until spec.version of the
                  control plane has that minor version. By default, the cluster keeps its version.
                maxLength: 64
                minLength: 1
                type: string
            required:
            - clusterName
            - snapshot
            type: object
            x-kubernetes-validations:
            - message: spec is immutable; create a K0sRestore with another name
              rule: self == oldSelf
          status:
            description: status is the result.
            minProperties: 1
            properties:
              conditions:
                description: conditions contains the condition Restored.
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
              undoSnapshot:
                description: undoSnapshot is the backup that was taken before a rollback.
                  Restoring it undoes the rollback.
                maxLength: 1024
                minLength: 1
                type: string
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      status: {}
