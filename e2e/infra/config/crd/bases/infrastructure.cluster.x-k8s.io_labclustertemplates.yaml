---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  labels:
    cluster.x-k8s.io/v1beta2: v1beta2
  name: labclustertemplates.infrastructure.cluster.x-k8s.io
spec:
  group: infrastructure.cluster.x-k8s.io
  names:
    categories:
    - cluster-api
    kind: LabClusterTemplate
    listKind: LabClusterTemplateList
    plural: labclustertemplates
    singular: labclustertemplate
  scope: Namespaced
  versions:
  - name: v1beta2
    schema:
      openAPIV3Schema:
        description: LabClusterTemplate is a template from which Cluster API creates
          LabClusters.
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
            description: spec is the desired state.
            properties:
              template:
                description: template describes the LabClusters created from this
                  template.
                properties:
                  metadata:
                    description: metadata contains the labels and annotations of the
                      LabCluster.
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
                    description: spec is the desired state of the LabCluster.
                    properties:
                      controlPlaneEndpoint:
                        description: controlPlaneEndpoint is the address of the API
                          server. The provider sets it if loadBalancer is set.
                        minProperties: 1
                        properties:
                          host:
                            description: host is the hostname on which the API server
                              is serving.
                            maxLength: 512
                            minLength: 1
                            type: string
                          port:
                            description: port is the port on which the API server
                              is serving.
                            format: int32
                            maximum: 65535
                            minimum: 1
                            type: integer
                        type: object
                      failureDomains:
                        description: |-
                          failureDomains lists the failure domains that Machines can be spread across. They are names only and provide no
                          isolation.
                        items:
                          description: |-
                            FailureDomain is the Schema for Cluster API failure domains.
                            It allows controllers to understand how many failure domains a cluster can optionally span across.
                          properties:
                            attributes:
                              additionalProperties:
                                type: string
                              description: attributes is a free form map of attributes
                                an infrastructure provider might use or require.
                              type: object
                            controlPlane:
                              description: controlPlane determines if this failure
                                domain is suitable for use by control plane machines.
                              type: boolean
                            name:
                              description: name is the name of the failure domain.
                              maxLength: 256
                              minLength: 1
                              type: string
                          required:
                          - name
                          type: object
                        maxItems: 16
                        type: array
                        x-kubernetes-list-map-keys:
                        - name
                        x-kubernetes-list-type: map
                      loadBalancer:
                        description: |-
                          loadBalancer configures a TCP load balancer for the control plane machines. If omitted, the control plane provider
                          or the user must set the Cluster's endpoint. It cannot be added or removed after creation.
                        properties:
                          ports:
                            default:
                            - 6443
                            description: |-
                              ports lists the TCP ports to forward to the same ports on the machines. The first is used for the control plane
                              endpoint. Port 9443 (the k0s join API) is not allowed. Defaults to [6443]. Immutable.
                            items:
                              format: int32
                              maximum: 65535
                              minimum: 1
                              type: integer
                            maxItems: 8
                            minItems: 1
                            type: array
                            x-kubernetes-list-type: set
                            x-kubernetes-validations:
                            - message: 'must not contain 9443: controllers connect
                                to the k0s join API directly'
                              rule: '!self.exists(port, port == 9443)'
                            - message: ports is immutable; create a new Cluster instead
                              rule: self == oldSelf
                        type: object
                    type: object
                    x-kubernetes-validations:
                    - message: loadBalancer cannot be added or removed after creation;
                        create a new Cluster instead
                      rule: has(self.loadBalancer) == has(oldSelf.loadBalancer)
                type: object
            required:
            - template
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
