---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  annotations:
    controller-gen.kubebuilder.io/version: v0.21.0
  labels:
    cluster.x-k8s.io/v1beta2: v1beta2
    clusterctl.cluster.x-k8s.io: ""
  name: jointokenrequests.k0smotron.io
spec:
  group: k0smotron.io
  names:
    categories:
    - cluster-api
    kind: JoinTokenRequest
    listKind: JoinTokenRequestList
    plural: jointokenrequests
    shortNames:
    - jtr
    singular: jointokenrequest
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Cluster that accepts the token
      jsonPath: .spec.clusterName
      name: Cluster
      type: string
    - description: Whether the token is valid
      jsonPath: .status.conditions[?(@.type=="Ready")].status
      name: Ready
      type: string
    - description: Reason of the Ready condition
      jsonPath: .status.conditions[?(@.type=="Ready")].reason
      name: Reason
      type: string
    - description: Public part of the token
      jsonPath: .status.tokenID
      name: Token ID
      type: string
    - description: When the token expires
      jsonPath: .status.expirationTime
      name: Expires
      type: string
    - description: Message of the Ready condition
      jsonPath: .status.conditions[?(@.type=="Ready")].message
      name: Message
      priority: 10
      type: string
    - description: Time since the request was created
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1beta2
    schema:
      openAPIV3Schema:
        description: |-
          JoinTokenRequest issues one token with which machines that have no Machine object can join a cluster as workers.
          The token is stored under the key "token" in a Secret with the request's name. Deleting the request revokes it.
          The name must not end like the name of a cluster's own Secret, for example in -kubeconfig or -ca.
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
            description: spec specifies the token.
            properties:
              clusterName:
                description: clusterName is the name of a Cluster API Cluster in the
                  same namespace.
                maxLength: 63
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: clusterName must be the name of a Cluster in the same namespace
                  rule: self.matches('^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$')
                - message: clusterName is immutable; create another JoinTokenRequest
                  rule: self == oldSelf
              expiry:
                description: expiry is how long the token is valid after it is issued,
                  for example 30m or 720h. Defaults to 24h.
                maxLength: 32
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: expiry must be a duration of at least 1s in the units h,
                    m and s, such as 30m or 720h; every token expires, and the default
                    is 24h
                  rule: self.matches('^([0-9]+([.][0-9]+)?(h|m|s|ms))+$') && duration(self)
                    >= duration('1s')
              role:
                description: role is the role of the joining machines. The only supported
                  value, and the default, is worker.
                maxLength: 32
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: role must be worker; to add controllers, increase spec.replicas
                    of the control plane
                  rule: self == 'worker'
            required:
            - clusterName
            type: object
            x-kubernetes-validations:
            - fieldPath: .expiry
              message: expiry is immutable; create another JoinTokenRequest to get
                a new token
              rule: 'duration(has(self.expiry) ? self.expiry : ''24h'') == duration(has(oldSelf.expiry)
                ? oldSelf.expiry : ''24h'')'
          status:
            description: status is the observed state of the token.
            minProperties: 1
            properties:
              conditions:
                description: conditions describe the state of the token. The types
                  are Ready, JoinTokenSecretCreated and Paused.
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
              expirationTime:
                description: expirationTime is when the token expires.
                format: date-time
                type: string
              observedGeneration:
                description: observedGeneration is the generation of the spec that
                  the status describes.
                format: int64
                minimum: 1
                type: integer
              tokenID:
                description: tokenID is the public part of the token. A joining machine
                  authenticates as system:bootstrap:<tokenID>.
                maxLength: 6
                minLength: 6
                type: string
            type: object
        required:
        - spec
        type: object
        x-kubernetes-validations:
        - message: metadata.name is also the name of the token Secret, and its suffix
            is reserved for a cluster's own Secrets; use another name, such as <cluster>-join-token
          rule: '!self.metadata.name.matches(''-(kubeconfig|ca|etcd|proxy|sa|identity|remote-host|etcd-server|backup-catalog|metrics-clients)$'')'
        - message: metadata.name is also the name of the token Secret, and its suffix
            is reserved for a cluster's own Secrets; use another name, such as <cluster>-join-token
          rule: '!self.metadata.name.matches(''-(k0s-(join|manifests|recovery|restore)|(k0s|mount)-[0-9a-f]{10})$'')'
    served: true
    storage: true
    subresources:
      status: {}
