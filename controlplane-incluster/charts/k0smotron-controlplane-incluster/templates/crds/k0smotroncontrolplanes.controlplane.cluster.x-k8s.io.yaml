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
    cluster.x-k8s.io/provider: control-plane-k0smotron
    cluster.x-k8s.io/v1beta2: v1beta2
    clusterctl.cluster.x-k8s.io: ""
  name: k0smotroncontrolplanes.controlplane.cluster.x-k8s.io
spec:
  group: controlplane.cluster.x-k8s.io
  names:
    categories:
    - cluster-api
    kind: K0smotronControlPlane
    listKind: K0smotronControlPlaneList
    plural: k0smotroncontrolplanes
    shortNames:
    - k0smcp
    singular: k0smotroncontrolplane
  scope: Namespaced
  versions:
  - additionalPrinterColumns:
    - description: Cluster
      jsonPath: .metadata.labels['cluster\.x-k8s\.io/cluster-name']
      name: Cluster
      type: string
    - description: Whether the API server has responded through the endpoint
      jsonPath: .status.initialization.controlPlaneInitialized
      name: Initialized
      type: boolean
    - description: Whether the control plane is available
      jsonPath: .status.conditions[?(@.type=='Available')].status
      name: Available
      type: string
    - description: Desired pods
      jsonPath: .spec.replicas
      name: Desired
      type: integer
    - description: Current pods
      jsonPath: .status.replicas
      name: Current
      type: integer
    - description: Ready pods
      jsonPath: .status.readyReplicas
      name: Ready
      type: integer
    - description: Pods that match the current spec
      jsonPath: .status.upToDateReplicas
      name: Up-to-date
      type: integer
    - description: Running k0s version
      jsonPath: .status.version
      name: Version
      type: string
    - description: Host of the control plane endpoint
      jsonPath: .spec.controlPlaneEndpoint.host
      name: Endpoint
      type: string
    - description: Port of the control plane endpoint
      jsonPath: .spec.controlPlaneEndpoint.port
      name: Port
      type: integer
    - description: Whether the datastore is healthy
      jsonPath: .status.conditions[?(@.type=='EtcdClusterHealthy')].status
      name: Etcd
      priority: 10
      type: string
    - description: Reconciliation is paused
      jsonPath: .status.conditions[?(@.type=='Paused')].status
      name: Paused
      priority: 10
      type: string
    - description: Message of the Available condition
      jsonPath: .status.conditions[?(@.type=='Available')].message
      name: Message
      priority: 10
      type: string
    - description: Time since creation
      jsonPath: .metadata.creationTimestamp
      name: Age
      type: date
    name: v1beta2
    schema:
      openAPIV3Schema:
        description: K0smotronControlPlane is a k0s control plane that runs as pods
          in the management cluster.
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
              affinity:
                description: |-
                  affinity contains the scheduling affinity rules for all pods. An anti-affinity term that selects the control plane's
                  own pods separates k0s pods from each other and etcd pods from each other.
                properties:
                  nodeAffinity:
                    description: Describes node affinity scheduling rules for the
                      pod.
                    properties:
                      preferredDuringSchedulingIgnoredDuringExecution:
                        description: |-
                          The scheduler will prefer to schedule pods to nodes that satisfy
                          the affinity expressions specified by this field, but it may choose
                          a node that violates one or more of the expressions. The node that is
                          most preferred is the one with the greatest sum of weights, i.e.
                          for each node that meets all of the scheduling requirements (resource
                          request, requiredDuringScheduling affinity expressions, etc.),
                          compute a sum by iterating through the elements of this field and adding
                          "weight" to the sum if the node matches the corresponding matchExpressions; the
                          node(s) with the highest sum are the most preferred.
                        items:
                          description: |-
                            An empty preferred scheduling term matches all objects with implicit weight 0
                            (i.e. it's a no-op). A null preferred scheduling term matches no objects (i.e. is also a no-op).
                          properties:
                            preference:
                              description: A node selector term, associated with the
                                corresponding weight.
                              properties:
                                matchExpressions:
                                  description: A list of node selector requirements
                                    by node's labels.
                                  items:
                                    description: |-
                                      A node selector requirement is a selector that contains values, a key, and an operator
                                      that relates the key and values.
                                    properties:
                                      key:
                                        description: The label key that the selector
                                          applies to.
                                        type: string
                                      operator:
                                        description: |-
                                          Represents a key's relationship to a set of values.
                                          Valid operators are In, NotIn, Exists, DoesNotExist. Gt, and Lt.
                                        type: string
                                      values:
                                        description: |-
                                          An array of string values. If the operator is In or NotIn,
                                          the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                          the values array must be empty. If the operator is Gt or Lt, the values
                                          array must have a single element, which will be interpreted as an integer.
                                          This array is replaced during a strategic merge patch.
                                        items:
                                          type: string
                                        type: array
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                                matchFields:
                                  description: A list of node selector requirements
                                    by node's fields.
                                  items:
                                    description: |-
                                      A node selector requirement is a selector that contains values, a key, and an operator
                                      that relates the key and values.
                                    properties:
                                      key:
                                        description: The label key that the selector
                                          applies to.
                                        type: string
                                      operator:
                                        description: |-
                                          Represents a key's relationship to a set of values.
                                          Valid operators are In, NotIn, Exists, DoesNotExist. Gt, and Lt.
                                        type: string
                                      values:
                                        description: |-
                                          An array of string values. If the operator is In or NotIn,
                                          the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                          the values array must be empty. If the operator is Gt or Lt, the values
                                          array must have a single element, which will be interpreted as an integer.
                                          This array is replaced during a strategic merge patch.
                                        items:
                                          type: string
                                        type: array
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                              type: object
                              x-kubernetes-map-type: atomic
                            weight:
                              description: Weight associated with matching the corresponding
                                nodeSelectorTerm, in the range 1-100.
                              format: int32
                              type: integer
                          required:
                          - preference
                          - weight
                          type: object
                        type: array
                        x-kubernetes-list-type: atomic
                      requiredDuringSchedulingIgnoredDuringExecution:
                        description: |-
                          If the affinity requirements specified by this field are not met at
                          scheduling time, the pod will not be scheduled onto the node.
                          If the affinity requirements specified by this field cease to be met
                          at some point during pod execution (e.g. due to an update), the system
                          may or may not try to eventually evict the pod from its node.
                        properties:
                          nodeSelectorTerms:
                            description: Required. A list of node selector terms.
                              The terms are ORed.
                            items:
                              description: |-
                                A null or empty node selector term matches no objects. The requirements of
                                them are ANDed.
                                The TopologySelectorTerm type implements a subset of the NodeSelectorTerm.
                              properties:
                                matchExpressions:
                                  description: A list of node selector requirements
                                    by node's labels.
                                  items:
                                    description: |-
                                      A node selector requirement is a selector that contains values, a key, and an operator
                                      that relates the key and values.
                                    properties:
                                      key:
                                        description: The label key that the selector
                                          applies to.
                                        type: string
                                      operator:
                                        description: |-
                                          Represents a key's relationship to a set of values.
                                          Valid operators are In, NotIn, Exists, DoesNotExist. Gt, and Lt.
                                        type: string
                                      values:
                                        description: |-
                                          An array of string values. If the operator is In or NotIn,
                                          the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                          the values array must be empty. If the operator is Gt or Lt, the values
                                          array must have a single element, which will be interpreted as an integer.
                                          This array is replaced during a strategic merge patch.
                                        items:
                                          type: string
                                        type: array
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                                matchFields:
                                  description: A list of node selector requirements
                                    by node's fields.
                                  items:
                                    description: |-
                                      A node selector requirement is a selector that contains values, a key, and an operator
                                      that relates the key and values.
                                    properties:
                                      key:
                                        description: The label key that the selector
                                          applies to.
                                        type: string
                                      operator:
                                        description: |-
                                          Represents a key's relationship to a set of values.
                                          Valid operators are In, NotIn, Exists, DoesNotExist. Gt, and Lt.
                                        type: string
                                      values:
                                        description: |-
                                          An array of string values. If the operator is In or NotIn,
                                          the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                          the values array must be empty. If the operator is Gt or Lt, the values
                                          array must have a single element, which will be interpreted as an integer.
                                          This array is replaced during a strategic merge patch.
                                        items:
                                          type: string
                                        type: array
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                              type: object
                              x-kubernetes-map-type: atomic
                            type: array
                            x-kubernetes-list-type: atomic
                        required:
                        - nodeSelectorTerms
                        type: object
                        x-kubernetes-map-type: atomic
                    type: object
                  podAffinity:
                    description: Describes pod affinity scheduling rules (e.g. co-locate
                      this pod in the same node, zone, etc. as some other pod(s)).
                    properties:
                      preferredDuringSchedulingIgnoredDuringExecution:
                        description: |-
                          The scheduler will prefer to schedule pods to nodes that satisfy
                          the affinity expressions specified by this field, but it may choose
                          a node that violates one or more of the expressions. The node that is
                          most preferred is the one with the greatest sum of weights, i.e.
                          for each node that meets all of the scheduling requirements (resource
                          request, requiredDuringScheduling affinity expressions, etc.),
                          compute a sum by iterating through the elements of this field and adding
                          "weight" to the sum if the node has pods which matches the corresponding podAffinityTerm; the
                          node(s) with the highest sum are the most preferred.
                        items:
                          description: The weights of all of the matched WeightedPodAffinityTerm
                            fields are added per-node to find the most preferred node(s)
                          properties:
                            podAffinityTerm:
                              description: Required. A pod affinity term, associated
                                with the corresponding weight.
                              properties:
                                labelSelector:
                                  description: |-
                                    A label query over a set of resources, in this case pods.
                                    If it's null, this PodAffinityTerm matches with no Pods.
                                  properties:
                                    matchExpressions:
                                      description: matchExpressions is a list of label
                                        selector requirements. The requirements are
                                        ANDed.
                                      items:
                                        description: |-
                                          A label selector requirement is a selector that contains values, a key, and an operator that
                                          relates the key and values.
                                        properties:
                                          key:
                                            description: key is the label key that
                                              the selector applies to.
                                            type: string
                                          operator:
                                            description: |-
                                              operator represents a key's relationship to a set of values.
                                              Valid operators are In, NotIn, Exists and DoesNotExist.
                                            type: string
                                          values:
                                            description: |-
                                              values is an array of string values. If the operator is In or NotIn,
                                              the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                              the values array must be empty. This array is replaced during a strategic
                                              merge patch.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: |-
                                        matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                        map is equivalent to an element of matchExpressions, whose key field is "key", the
                                        operator is "In", and the values array contains only "value". The requirements are ANDed.
                                      type: object
                                  type: object
                                  x-kubernetes-map-type: atomic
                                matchLabelKeys:
                                  description: |-
                                    MatchLabelKeys is a set of pod label keys to select which pods will
                                    be taken into consideration. The keys are used to lookup values from the
                                    incoming pod labels, those key-value labels are merged with `labelSelector` as `key in (value)`
                                    to select the group of existing pods which pods will be taken into consideration
                                    for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                    pod labels will be ignored. The default value is empty.
                                    The same key is forbidden to exist in both matchLabelKeys and labelSelector.
                                    Also, matchLabelKeys cannot be set when labelSelector isn't set.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                mismatchLabelKeys:
                                  description: |-
                                    MismatchLabelKeys is a set of pod label keys to select which pods will
                                    be taken into consideration. The keys are used to lookup values from the
                                    incoming pod labels, those key-value labels are merged with `labelSelector` as `key notin (value)`
                                    to select the group of existing pods which pods will be taken into consideration
                                    for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                    pod labels will be ignored. The default value is empty.
                                    The same key is forbidden to exist in both mismatchLabelKeys and labelSelector.
                                    Also, mismatchLabelKeys cannot be set when labelSelector isn't set.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                namespaceSelector:
                                  description: |-
                                    A label query over the set of namespaces that the term applies to.
                                    The term is applied to the union of the namespaces selected by this field
                                    and the ones listed in the namespaces field.
                                    null selector and null or empty namespaces list means "this pod's namespace".
                                    An empty selector ({}) matches all namespaces.
                                  properties:
                                    matchExpressions:
                                      description: matchExpressions is a list of label
                                        selector requirements. The requirements are
                                        ANDed.
                                      items:
                                        description: |-
                                          A label selector requirement is a selector that contains values, a key, and an operator that
                                          relates the key and values.
                                        properties:
                                          key:
                                            description: key is the label key that
                                              the selector applies to.
                                            type: string
                                          operator:
                                            description: |-
                                              operator represents a key's relationship to a set of values.
                                              Valid operators are In, NotIn, Exists and DoesNotExist.
                                            type: string
                                          values:
                                            description: |-
                                              values is an array of string values. If the operator is In or NotIn,
                                              the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                              the values array must be empty. This array is replaced during a strategic
                                              merge patch.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: |-
                                        matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                        map is equivalent to an element of matchExpressions, whose key field is "key", the
                                        operator is "In", and the values array contains only "value". The requirements are ANDed.
                                      type: object
                                  type: object
                                  x-kubernetes-map-type: atomic
                                namespaces:
                                  description: |-
                                    namespaces specifies a static list of namespace names that the term applies to.
                                    The term is applied to the union of the namespaces listed in this field
                                    and the ones selected by namespaceSelector.
                                    null or empty namespaces list and null namespaceSelector means "this pod's namespace".
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                topologyKey:
                                  description: |-
                                    This pod should be co-located (affinity) or not co-located (anti-affinity) with the pods matching
                                    the labelSelector in the specified namespaces, where co-located is defined as running on a node
                                    whose value of the label with key topologyKey matches that of any node on which any of the
                                    selected pods is running.
                                    Empty topologyKey is not allowed.
                                  type: string
                              required:
                              - topologyKey
                              type: object
                            weight:
                              description: |-
                                weight associated with matching the corresponding podAffinityTerm,
                                in the range 1-100.
                              format: int32
                              type: integer
                          required:
                          - podAffinityTerm
                          - weight
                          type: object
                        type: array
                        x-kubernetes-list-type: atomic
                      requiredDuringSchedulingIgnoredDuringExecution:
                        description: |-
                          If the affinity requirements specified by this field are not met at
                          scheduling time, the pod will not be scheduled onto the node.
                          If the affinity requirements specified by this field cease to be met
                          at some point during pod execution (e.g. due to a pod label update), the
                          system may or may not try to eventually evict the pod from its node.
                          When there are multiple elements, the lists of nodes corresponding to each
                          podAffinityTerm are intersected, i.e. all terms must be satisfied.
                        items:
                          description: |-
                            Defines a set of pods (namely those matching the labelSelector
                            relative to the given namespace(s)) that this pod should be
                            co-located (affinity) or not co-located (anti-affinity) with,
                            where co-located is defined as running on a node whose value of
                            the label with key <topologyKey> matches that of any node on which
                            a pod of the set of pods is running
                          properties:
                            labelSelector:
                              description: |-
                                A label query over a set of resources, in this case pods.
                                If it's null, this PodAffinityTerm matches with no Pods.
                              properties:
                                matchExpressions:
                                  description: matchExpressions is a list of label
                                    selector requirements. The requirements are ANDed.
                                  items:
                                    description: |-
                                      A label selector requirement is a selector that contains values, a key, and an operator that
                                      relates the key and values.
                                    properties:
                                      key:
                                        description: key is the label key that the
                                          selector applies to.
                                        type: string
                                      operator:
                                        description: |-
                                          operator represents a key's relationship to a set of values.
                                          Valid operators are In, NotIn, Exists and DoesNotExist.
                                        type: string
                                      values:
                                        description: |-
                                          values is an array of string values. If the operator is In or NotIn,
                                          the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                          the values array must be empty. This array is replaced during a strategic
                                          merge patch.
                                        items:
                                          type: string
                                        type: array
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                                matchLabels:
                                  additionalProperties:
                                    type: string
                                  description: |-
                                    matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                    map is equivalent to an element of matchExpressions, whose key field is "key", the
                                    operator is "In", and the values array contains only "value". The requirements are ANDed.
                                  type: object
                              type: object
                              x-kubernetes-map-type: atomic
                            matchLabelKeys:
                              description: |-
                                MatchLabelKeys is a set of pod label keys to select which pods will
                                be taken into consideration. The keys are used to lookup values from the
                                incoming pod labels, those key-value labels are merged with `labelSelector` as `key in (value)`
                                to select the group of existing pods which pods will be taken into consideration
                                for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                pod labels will be ignored. The default value is empty.
                                The same key is forbidden to exist in both matchLabelKeys and labelSelector.
                                Also, matchLabelKeys cannot be set when labelSelector isn't set.
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                            mismatchLabelKeys:
                              description: |-
                                MismatchLabelKeys is a set of pod label keys to select which pods will
                                be taken into consideration. The keys are used to lookup values from the
                                incoming pod labels, those key-value labels are merged with `labelSelector` as `key notin (value)`
                                to select the group of existing pods which pods will be taken into consideration
                                for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                pod labels will be ignored. The default value is empty.
                                The same key is forbidden to exist in both mismatchLabelKeys and labelSelector.
                                Also, mismatchLabelKeys cannot be set when labelSelector isn't set.
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                            namespaceSelector:
                              description: |-
                                A label query over the set of namespaces that the term applies to.
                                The term is applied to the union of the namespaces selected by this field
                                and the ones listed in the namespaces field.
                                null selector and null or empty namespaces list means "this pod's namespace".
                                An empty selector ({}) matches all namespaces.
                              properties:
                                matchExpressions:
                                  description: matchExpressions is a list of label
                                    selector requirements. The requirements are ANDed.
                                  items:
                                    description: |-
                                      A label selector requirement is a selector that contains values, a key, and an operator that
                                      relates the key and values.
                                    properties:
                                      key:
                                        description: key is the label key that the
                                          selector applies to.
                                        type: string
                                      operator:
                                        description: |-
                                          operator represents a key's relationship to a set of values.
                                          Valid operators are In, NotIn, Exists and DoesNotExist.
                                        type: string
                                      values:
                                        description: |-
                                          values is an array of string values. If the operator is In or NotIn,
                                          the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                          the values array must be empty. This array is replaced during a strategic
                                          merge patch.
                                        items:
                                          type: string
                                        type: array
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                                matchLabels:
                                  additionalProperties:
                                    type: string
                                  description: |-
                                    matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                    map is equivalent to an element of matchExpressions, whose key field is "key", the
                                    operator is "In", and the values array contains only "value". The requirements are ANDed.
                                  type: object
                              type: object
                              x-kubernetes-map-type: atomic
                            namespaces:
                              description: |-
                                namespaces specifies a static list of namespace names that the term applies to.
                                The term is applied to the union of the namespaces listed in this field
                                and the ones selected by namespaceSelector.
                                null or empty namespaces list and null namespaceSelector means "this pod's namespace".
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                            topologyKey:
                              description: |-
                                This pod should be co-located (affinity) or not co-located (anti-affinity) with the pods matching
                                the labelSelector in the specified namespaces, where co-located is defined as running on a node
                                whose value of the label with key topologyKey matches that of any node on which any of the
                                selected pods is running.
                                Empty topologyKey is not allowed.
                              type: string
                          required:
                          - topologyKey
                          type: object
                        type: array
                        x-kubernetes-list-type: atomic
                    type: object
                  podAntiAffinity:
                    description: Describes pod anti-affinity scheduling rules (e.g.
                      avoid putting this pod in the same node, zone, etc. as some
                      other pod(s)).
                    properties:
                      preferredDuringSchedulingIgnoredDuringExecution:
                        description: |-
                          The scheduler will prefer to schedule pods to nodes that satisfy
                          the anti-affinity expressions specified by this field, but it may choose
                          a node that violates one or more of the expressions. The node that is
                          most preferred is the one with the greatest sum of weights, i.e.
                          for each node that meets all of the scheduling requirements (resource
                          request, requiredDuringScheduling anti-affinity expressions, etc.),
                          compute a sum by iterating through the elements of this field and subtracting
                          "weight" from the sum if the node has pods which matches the corresponding podAffinityTerm; the
                          node(s) with the highest sum are the most preferred.
                        items:
                          description: The weights of all of the matched WeightedPodAffinityTerm
                            fields are added per-node to find the most preferred node(s)
                          properties:
                            podAffinityTerm:
                              description: Required. A pod affinity term, associated
                                with the corresponding weight.
                              properties:
                                labelSelector:
                                  description: |-
                                    A label query over a set of resources, in this case pods.
                                    If it's null, this PodAffinityTerm matches with no Pods.
                                  properties:
                                    matchExpressions:
                                      description: matchExpressions is a list of label
                                        selector requirements. The requirements are
                                        ANDed.
                                      items:
                                        description: |-
                                          A label selector requirement is a selector that contains values, a key, and an operator that
                                          relates the key and values.
                                        properties:
                                          key:
                                            description: key is the label key that
                                              the selector applies to.
                                            type: string
                                          operator:
                                            description: |-
                                              operator represents a key's relationship to a set of values.
                                              Valid operators are In, NotIn, Exists and DoesNotExist.
                                            type: string
                                          values:
                                            description: |-
                                              values is an array of string values. If the operator is In or NotIn,
                                              the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                              the values array must be empty. This array is replaced during a strategic
                                              merge patch.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: |-
                                        matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                        map is equivalent to an element of matchExpressions, whose key field is "key", the
                                        operator is "In", and the values array contains only "value". The requirements are ANDed.
                                      type: object
                                  type: object
                                  x-kubernetes-map-type: atomic
                                matchLabelKeys:
                                  description: |-
                                    MatchLabelKeys is a set of pod label keys to select which pods will
                                    be taken into consideration. The keys are used to lookup values from the
                                    incoming pod labels, those key-value labels are merged with `labelSelector` as `key in (value)`
                                    to select the group of existing pods which pods will be taken into consideration
                                    for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                    pod labels will be ignored. The default value is empty.
                                    The same key is forbidden to exist in both matchLabelKeys and labelSelector.
                                    Also, matchLabelKeys cannot be set when labelSelector isn't set.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                mismatchLabelKeys:
                                  description: |-
                                    MismatchLabelKeys is a set of pod label keys to select which pods will
                                    be taken into consideration. The keys are used to lookup values from the
                                    incoming pod labels, those key-value labels are merged with `labelSelector` as `key notin (value)`
                                    to select the group of existing pods which pods will be taken into consideration
                                    for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                    pod labels will be ignored. The default value is empty.
                                    The same key is forbidden to exist in both mismatchLabelKeys and labelSelector.
                                    Also, mismatchLabelKeys cannot be set when labelSelector isn't set.
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                namespaceSelector:
                                  description: |-
                                    A label query over the set of namespaces that the term applies to.
                                    The term is applied to the union of the namespaces selected by this field
                                    and the ones listed in the namespaces field.
                                    null selector and null or empty namespaces list means "this pod's namespace".
                                    An empty selector ({}) matches all namespaces.
                                  properties:
                                    matchExpressions:
                                      description: matchExpressions is a list of label
                                        selector requirements. The requirements are
                                        ANDed.
                                      items:
                                        description: |-
                                          A label selector requirement is a selector that contains values, a key, and an operator that
                                          relates the key and values.
                                        properties:
                                          key:
                                            description: key is the label key that
                                              the selector applies to.
                                            type: string
                                          operator:
                                            description: |-
                                              operator represents a key's relationship to a set of values.
                                              Valid operators are In, NotIn, Exists and DoesNotExist.
                                            type: string
                                          values:
                                            description: |-
                                              values is an array of string values. If the operator is In or NotIn,
                                              the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                              the values array must be empty. This array is replaced during a strategic
                                              merge patch.
                                            items:
                                              type: string
                                            type: array
                                            x-kubernetes-list-type: atomic
                                        required:
                                        - key
                                        - operator
                                        type: object
                                      type: array
                                      x-kubernetes-list-type: atomic
                                    matchLabels:
                                      additionalProperties:
                                        type: string
                                      description: |-
                                        matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                        map is equivalent to an element of matchExpressions, whose key field is "key", the
                                        operator is "In", and the values array contains only "value". The requirements are ANDed.
                                      type: object
                                  type: object
                                  x-kubernetes-map-type: atomic
                                namespaces:
                                  description: |-
                                    namespaces specifies a static list of namespace names that the term applies to.
                                    The term is applied to the union of the namespaces listed in this field
                                    and the ones selected by namespaceSelector.
                                    null or empty namespaces list and null namespaceSelector means "this pod's namespace".
                                  items:
                                    type: string
                                  type: array
                                  x-kubernetes-list-type: atomic
                                topologyKey:
                                  description: |-
                                    This pod should be co-located (affinity) or not co-located (anti-affinity) with the pods matching
                                    the labelSelector in the specified namespaces, where co-located is defined as running on a node
                                    whose value of the label with key topologyKey matches that of any node on which any of the
                                    selected pods is running.
                                    Empty topologyKey is not allowed.
                                  type: string
                              required:
                              - topologyKey
                              type: object
                            weight:
                              description: |-
                                weight associated with matching the corresponding podAffinityTerm,
                                in the range 1-100.
                              format: int32
                              type: integer
                          required:
                          - podAffinityTerm
                          - weight
                          type: object
                        type: array
                        x-kubernetes-list-type: atomic
                      requiredDuringSchedulingIgnoredDuringExecution:
                        description: |-
                          If the anti-affinity requirements specified by this field are not met at
                          scheduling time, the pod will not be scheduled onto the node.
                          If the anti-affinity requirements specified by this field cease to be met
                          at some point during pod execution (e.g. due to a pod label update), the
                          system may or may not try to eventually evict the pod from its node.
                          When there are multiple elements, the lists of nodes corresponding to each
                          podAffinityTerm are intersected, i.e. all terms must be satisfied.
                        items:
                          description: |-
                            Defines a set of pods (namely those matching the labelSelector
                            relative to the given namespace(s)) that this pod should be
                            co-located (affinity) or not co-located (anti-affinity) with,
                            where co-located is defined as running on a node whose value of
                            the label with key <topologyKey> matches that of any node on which
                            a pod of the set of pods is running
                          properties:
                            labelSelector:
                              description: |-
                                A label query over a set of resources, in this case pods.
                                If it's null, this PodAffinityTerm matches with no Pods.
                              properties:
                                matchExpressions:
                                  description: matchExpressions is a list of label
                                    selector requirements. The requirements are ANDed.
                                  items:
                                    description: |-
                                      A label selector requirement is a selector that contains values, a key, and an operator that
                                      relates the key and values.
                                    properties:
                                      key:
                                        description: key is the label key that the
                                          selector applies to.
                                        type: string
                                      operator:
                                        description: |-
                                          operator represents a key's relationship to a set of values.
                                          Valid operators are In, NotIn, Exists and DoesNotExist.
                                        type: string
                                      values:
                                        description: |-
                                          values is an array of string values. If the operator is In or NotIn,
                                          the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                          the values array must be empty. This array is replaced during a strategic
                                          merge patch.
                                        items:
                                          type: string
                                        type: array
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                                matchLabels:
                                  additionalProperties:
                                    type: string
                                  description: |-
                                    matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                    map is equivalent to an element of matchExpressions, whose key field is "key", the
                                    operator is "In", and the values array contains only "value". The requirements are ANDed.
                                  type: object
                              type: object
                              x-kubernetes-map-type: atomic
                            matchLabelKeys:
                              description: |-
                                MatchLabelKeys is a set of pod label keys to select which pods will
                                be taken into consideration. The keys are used to lookup values from the
                                incoming pod labels, those key-value labels are merged with `labelSelector` as `key in (value)`
                                to select the group of existing pods which pods will be taken into consideration
                                for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                pod labels will be ignored. The default value is empty.
                                The same key is forbidden to exist in both matchLabelKeys and labelSelector.
                                Also, matchLabelKeys cannot be set when labelSelector isn't set.
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                            mismatchLabelKeys:
                              description: |-
                                MismatchLabelKeys is a set of pod label keys to select which pods will
                                be taken into consideration. The keys are used to lookup values from the
                                incoming pod labels, those key-value labels are merged with `labelSelector` as `key notin (value)`
                                to select the group of existing pods which pods will be taken into consideration
                                for the incoming pod's pod (anti) affinity. Keys that don't exist in the incoming
                                pod labels will be ignored. The default value is empty.
                                The same key is forbidden to exist in both mismatchLabelKeys and labelSelector.
                                Also, mismatchLabelKeys cannot be set when labelSelector isn't set.
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                            namespaceSelector:
                              description: |-
                                A label query over the set of namespaces that the term applies to.
                                The term is applied to the union of the namespaces selected by this field
                                and the ones listed in the namespaces field.
                                null selector and null or empty namespaces list means "this pod's namespace".
                                An empty selector ({}) matches all namespaces.
                              properties:
                                matchExpressions:
                                  description: matchExpressions is a list of label
                                    selector requirements. The requirements are ANDed.
                                  items:
                                    description: |-
                                      A label selector requirement is a selector that contains values, a key, and an operator that
                                      relates the key and values.
                                    properties:
                                      key:
                                        description: key is the label key that the
                                          selector applies to.
                                        type: string
                                      operator:
                                        description: |-
                                          operator represents a key's relationship to a set of values.
                                          Valid operators are In, NotIn, Exists and DoesNotExist.
                                        type: string
                                      values:
                                        description: |-
                                          values is an array of string values. If the operator is In or NotIn,
                                          the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                          the values array must be empty. This array is replaced during a strategic
                                          merge patch.
                                        items:
                                          type: string
                                        type: array
                                        x-kubernetes-list-type: atomic
                                    required:
                                    - key
                                    - operator
                                    type: object
                                  type: array
                                  x-kubernetes-list-type: atomic
                                matchLabels:
                                  additionalProperties:
                                    type: string
                                  description: |-
                                    matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                                    map is equivalent to an element of matchExpressions, whose key field is "key", the
                                    operator is "In", and the values array contains only "value". The requirements are ANDed.
                                  type: object
                              type: object
                              x-kubernetes-map-type: atomic
                            namespaces:
                              description: |-
                                namespaces specifies a static list of namespace names that the term applies to.
                                The term is applied to the union of the namespaces listed in this field
                                and the ones selected by namespaceSelector.
                                null or empty namespaces list and null namespaceSelector means "this pod's namespace".
                              items:
                                type: string
                              type: array
                              x-kubernetes-list-type: atomic
                            topologyKey:
                              description: |-
                                This pod should be co-located (affinity) or not co-located (anti-affinity) with the pods matching
                                the labelSelector in the specified namespaces, where co-located is defined as running on a node
                                whose value of the label with key topologyKey matches that of any node on which any of the
                                selected pods is running.
                                Empty topologyKey is not allowed.
                              type: string
                          required:
                          - topologyKey
                          type: object
                        type: array
                        x-kubernetes-list-type: atomic
                    type: object
                type: object
              backup:
                description: backup configures etcd snapshots. Each snapshot is verified
                  with a test restore. Requires storage.type etcd.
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
                    description: checkIntervalSeconds is the interval at which a Job
                      checks that the snapshots still exist. Defaults to 3600.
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
                - message: keySecretName requires claimName; remove it, because a
                    bucket uses the key in bucket.secretName
                  rule: '!has(self.keySecretName) || has(self.claimName)'
              certificates:
                description: |-
                  certificates is accepted for compatibility with k0sproject's k0smotron and has no effect. Leaf certificates are
                  valid for one year and are renewed automatically.
                properties:
                  duration:
                    description: duration is ignored.
                    maxLength: 64
                    type: string
                  renewBefore:
                    description: renewBefore is ignored.
                    maxLength: 64
                    type: string
                type: object
              controlPlaneEndpoint:
                description: |-
                  controlPlaneEndpoint is the address that machines and clients use to reach the API server. If omitted, the provider
                  sets it as soon as the API server responds at its address. Immutable once set.
                minProperties: 1
                properties:
                  host:
                    description: host is the hostname on which the API server is serving.
                    maxLength: 512
                    minLength: 1
                    type: string
                  port:
                    description: port is the port on which the API server is serving.
                    format: int32
                    maximum: 65535
                    minimum: 1
                    type: integer
                type: object
              controlPlaneFlags:
                description: |-
                  controlPlaneFlags are additional flags for "k0s controller", each in the form --flag or --flag=value. Worker flags and
                  flags that the provider sets are rejected. --disable-components extends the provider's list of disabled components.
                items:
                  maxLength: 4096
                  minLength: 1
                  type: string
                maxItems: 64
                minItems: 1
                type: array
                x-kubernetes-list-type: atomic
                x-kubernetes-validations:
                - message: each item of controlPlaneFlags must have the form --flag
                    or --flag=value
                  rule: self.all(f, f.matches('^--[a-z][-a-z0-9]*(=.*)?$'))
                - message: controlPlaneFlags must not contain --config, --data-dir,
                    --status-socket, --enable-dynamic-config, --token-file or --init-only,
                    which the provider manages; use k0sConfig for configuration
                  rule: self.all(f, !f.matches('^--(config|data-dir|status-socket|enable-dynamic-config|token-file|init-only)(=.*)?$'))
                - message: controlPlaneFlags must not contain worker flags such as
                    --enable-worker; run workloads on worker Machines instead
                  rule: self.all(f, !f.matches('^--(enable-worker|no-taints|single|profile|labels|taints|kubelet-extra-args|kubelet-root-dir|cri-socket|iptables-mode)(=.*)?$'))
              externalAddress:
                description: |-
                  externalAddress is the address (host or host:port) to use as the control plane endpoint instead of the Service's
                  address, for example a DNS name or an external load balancer. You must route it to the Service. It is added to the API
                  server certificate, and must match controlPlaneEndpoint once that is set.
                maxLength: 260
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: externalAddress must be host or host:port, without scheme
                    and path
                  rule: '!self.contains(''/'')'
                - message: externalAddress must be a DNS name or an IP address, with
                    an optional port; an IPv6 address with a port is written [address]:port
                  rule: self.contains('/') || self.matches('^([A-Za-z0-9]([-A-Za-z0-9.]*[A-Za-z0-9])?|[[][0-9A-Fa-f:.]+[]])(:[0-9]{1,5})?$')
                    || self.matches('^[0-9A-Fa-f:]+$')
              image:
                description: |-
                  image is the k0s image repository, optionally with a tag. Without a tag, the tag is derived from version. A tag must
                  be a k0s build of the same Kubernetes version, for example v1.36.3-k0s.2. Defaults to ghcr.io/k0sproject/k0s.
                maxLength: 512
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: image must not contain a digest; use repository or repository:tag
                  rule: '!self.contains(''@'')'
                - message: the image tag must be a k0s version; remove the tag, or
                    use a tag such as v1.36.3-k0s.2
                  rule: '!self.matches(''^.+:[^/]*$'') || self.matches('':v1[.][0-9]{1,3}[.][0-9]{1,3}-k0s[.][0-9]{1,4}$'')'
              imagePullSecrets:
                description: imagePullSecrets are Secrets in the same namespace with
                  registry credentials for the pods' images.
                items:
                  description: |-
                    LocalObjectReference contains enough information to let you locate the
                    referenced object inside the same namespace.
                  properties:
                    name:
                      default: ""
                      description: |-
                        Name of the referent.
                        This field is effectively required, but due to backwards compatibility is
                        allowed to be empty. Instances of this type with an empty value here are
                        almost certainly wrong.
                        More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                      type: string
                  type: object
                  x-kubernetes-map-type: atomic
                maxItems: 16
                minItems: 1
                type: array
                x-kubernetes-list-type: atomic
              ingress:
                description: |-
                  ingress exposes the control plane through an Ingress or TLSRoutes, so that many control planes can share one address
                  and port. The gateway must pass TLS through. It cannot be added or removed after initialization.
                properties:
                  annotations:
                    additionalProperties:
                      type: string
                    description: |-
                      annotations are added to the Ingress or the TLSRoutes. They override the TLS passthrough annotations for
                      ingress-nginx and HAProxy, which an Ingress has by default. Only annotations for passthrough, the class, timeouts
                      and source ranges are accepted, unless the manager runs with --allow-unsafe-patches.
                    type: object
                  apiHost:
                    description: apiHost is the DNS name of the API server. It must
                      resolve to the gateway. Immutable after initialization.
                    maxLength: 253
                    minLength: 1
                    type: string
                  className:
                    description: className is the IngressClass of the Ingress. Defaults
                      to the default class. It cannot be combined with parentRefs.
                    maxLength: 253
                    minLength: 1
                    type: string
                  deploy:
                    description: |-
                      deploy controls whether the provider creates the Ingress or the TLSRoutes. If it is false, you must route apiHost to
                      the port "api" of the control plane's Service, and konnectivityHost to the port "konnectivity". Defaults to true.
                    type: boolean
                  konnectivityHost:
                    description: |-
                      konnectivityHost is the DNS name for konnectivity agents and node proxies. It must differ from apiHost and resolve
                      to the gateway. Immutable after initialization.
                    maxLength: 253
                    minLength: 1
                    type: string
                  nodeProxy:
                    description: nodeProxy configures the DaemonSet that serves the
                      "kubernetes" Service on each worker. Changing it restarts k0s.
                    minProperties: 1
                    properties:
                      address:
                        description: |-
                          address is the IP address and port of the proxy. The IP address is added to the loopback interface of every worker
                          and must be otherwise unused. Defaults to 198.19.255.254:7443, or to [2001:2::fffe]:7443 if the primary address family
                          is IPv6. Changing it interrupts the "kubernetes" Service until the proxies have restarted.
                        maxLength: 47
                        minLength: 1
                        type: string
                      image:
                        description: image is a copy of the provider's image that
                          workers can pull. Defaults to the image of the manager.
                        maxLength: 512
                        minLength: 1
                        type: string
                    type: object
                  parentRefs:
                    description: |-
                      parentRefs are Gateways with a TLS listener in Passthrough mode. If set, the provider creates TLSRoutes instead of
                      an Ingress. Requires Gateway API v1.5 or later.
                    items:
                      description: ParentReference identifies a Gateway, with the
                        same fields as in the Gateway API.
                      properties:
                        group:
                          description: group is the API group of the parent. Defaults
                            to gateway.networking.k8s.io, the only supported value.
                          enum:
                          - gateway.networking.k8s.io
                          type: string
                        kind:
                          description: kind is Gateway or ListenerSet. Defaults to
                            Gateway.
                          enum:
                          - Gateway
                          - ListenerSet
                          type: string
                        name:
                          description: name is the name of the parent.
                          maxLength: 253
                          minLength: 1
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                          type: string
                        namespace:
                          description: namespace is the namespace of the parent. Defaults
                            to the namespace of the control plane.
                          maxLength: 63
                          minLength: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          type: string
                        port:
                          description: port selects listeners by port. Defaults to
                            all ports.
                          format: int32
                          maximum: 65535
                          minimum: 1
                          type: integer
                        sectionName:
                          description: sectionName selects a listener by name. Defaults
                            to all listeners that accept the routes.
                          maxLength: 253
                          minLength: 1
                          pattern: ^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$
                          type: string
                      required:
                      - name
                      type: object
                    maxItems: 8
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                  port:
                    description: port is the port at which clients reach the gateway.
                      Defaults to 443. Immutable after initialization.
                    format: int32
                    maximum: 65535
                    minimum: 1
                    type: integer
                required:
                - apiHost
                - konnectivityHost
                type: object
              isolation:
                description: |-
                  isolation separates the control plane from the rest of the management cluster. By default, NetworkPolicies restrict
                  ingress to the ports of the Service, and egress is not restricted.
                minProperties: 1
                properties:
                  allowedEgress:
                    description: |-
                      allowedEgress lists the destinations that the k0s and etcd pods may reach in Strict mode, in addition to DNS and each
                      other. Include an external datastore, an OIDC issuer and the URLs of webhooks. Changing it restarts k0s.
                    items:
                      description: EgressRule allows connections to an IP range or
                        to a namespace of the management cluster.
                      minProperties: 1
                      properties:
                        cidr:
                          description: cidr is an IP range, for example 192.0.2.0/24.
                          maxLength: 43
                          minLength: 1
                          type: string
                        except:
                          description: except lists smaller ranges within cidr that
                            this rule does not allow.
                          items:
                            maxLength: 43
                            type: string
                          maxItems: 16
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: set
                        ports:
                          description: ports are the allowed TCP ports. For a Service,
                            list its port and its target port. Defaults to all ports
                            and protocols.
                          items:
                            format: int32
                            maximum: 65535
                            minimum: 1
                            type: integer
                          maxItems: 16
                          minItems: 1
                          type: array
                          x-kubernetes-list-type: set
                        toNamespace:
                          description: |-
                            toNamespace allows the pods in a namespace of the management cluster. Webhook URLs must use the host name
                            <service>.<namespace>.svc.
                          maxLength: 63
                          minLength: 1
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          type: string
                      type: object
                      x-kubernetes-validations:
                      - message: exactly one of cidr and toNamespace must be set
                        rule: has(self.cidr) != has(self.toNamespace)
                      - message: except requires cidr
                        rule: '!has(self.except) || has(self.cidr)'
                    maxItems: 64
                    minItems: 1
                    type: array
                    x-kubernetes-list-type: atomic
                  mode:
                    description: |-
                      mode is None, Ingress or Strict. Defaults to Ingress, which creates NetworkPolicies that expose only the ports of the
                      Service. Strict also restricts outgoing connections, including webhook URLs, to allowedEgress, ignores the
                      ClusterConfig and Helm Chart objects in the workload cluster, and sets default memory limits. Changing to or from
                      Strict restarts k0s and etcd.
                    enum:
                    - None
                    - Ingress
                    - Strict
                    type: string
                type: object
                x-kubernetes-validations:
                - fieldPath: .allowedEgress
                  message: allowedEgress requires mode Strict; the other modes do
                    not restrict egress
                  rule: '!has(self.allowedEgress) || has(self.mode) && self.mode ==
                    ''Strict'''
              jobs:
                description: jobs configures the resources, placement and metadata
                  of backup, check and restore pods. Changing it causes no rollout.
                minProperties: 1
                properties:
                  nodeSelector:
                    additionalProperties:
                      type: string
                    description: |-
                      nodeSelector selects the nodes of the pods. For a hosted control plane, it replaces the inherited node selector and
                      node affinity of backup pods. Its check and restore pods only prefer these nodes, because a restore must create its
                      volume where etcd can run.
                    type: object
                  podMetadata:
                    description: podMetadata contains labels and annotations to add
                      to the pods. They take precedence over inherited ones.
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
                          description: ResourceClaim references one entry in PodSpec.ResourceClaims.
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
                    description: tolerations are added to the pods, which also inherit
                      those of a hosted control plane.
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
              k0sBuild:
                description: |-
                  k0sBuild is the k0s build number (N in vX.Y.Z+k0s.N) to use if neither version nor image specifies one. Build numbers
                  start at 0 for each Kubernetes version, so review k0sBuild whenever you change version. Defaults to 0.
                format: int32
                maximum: 9999
                minimum: 0
                type: integer
              k0sConfig:
                description: |-
                  k0sConfig is a k0s ClusterConfig (apiVersion k0s.k0sproject.io/v1beta1). The provider fills in addresses, ports,
                  storage and the Cluster's network ranges, and rejects values that conflict with them. Changes to node-local fields
                  trigger a rollout; changes to cluster-wide fields are applied to the running cluster.
                type: object
                x-kubernetes-preserve-unknown-fields: true
              kubeconfigGeneration:
                description: |-
                  kubeconfigGeneration revokes admin kubeconfigs. Increasing it rolls out the k0s pods and replaces the
                  <cluster>-kubeconfig Secret, and the new pods reject the kubeconfigs of all other generations. Defaults to 1.
                format: int32
                minimum: 1
                type: integer
              kubeconfigSecretMetadata:
                description: kubeconfigSecretMetadata contains labels and annotations
                  to add to the <cluster>-kubeconfig Secret.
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
              manifests:
                description: |-
                  manifests are volumes with Kubernetes manifests that k0s applies to the workload cluster. Resources that are removed
                  from the manifests are deleted from the workload cluster. Changes need no rollout, unless they add or remove a claim.
                items:
                  description: Manifest is a Secret, ConfigMap or PersistentVolumeClaim
                    whose *.yaml and *.yml files k0s applies to the workload cluster.
                  properties:
                    configMap:
                      description: configMap is a ConfigMap in the same namespace.
                      properties:
                        defaultMode:
                          description: |-
                            defaultMode is optional: mode bits used to set permissions on created files by default.
                            Must be an octal value between 0000 and 0777 or a decimal value between 0 and 511.
                            YAML accepts both octal and decimal values, JSON requires decimal values for mode bits.
                            Defaults to 0644.
                            Directories within the path are not affected by this setting.
                            This might be in conflict with other options that affect the file
                            mode, like fsGroup, and the result can be other mode bits set.
                          format: int32
                          type: integer
                        items:
                          description: |-
                            items if unspecified, each key-value pair in the Data field of the referenced
                            ConfigMap will be projected into the volume as a file whose name is the
                            key and content is the value. If specified, the listed keys will be
                            projected into the specified paths, and unlisted keys will not be
                            present. If a key is specified which is not present in the ConfigMap,
                            the volume setup will error unless it is marked optional. Paths must be
                            relative and may not contain the '..' path or start with '..'.
                          items:
                            description: Maps a string key to a path within a volume.
                            properties:
                              key:
                                description: key is the key to project.
                                type: string
                              mode:
                                description: |-
                                  mode is Optional: mode bits used to set permissions on this file.
                                  Must be an octal value between 0000 and 0777 or a decimal value between 0 and 511.
                                  YAML accepts both octal and decimal values, JSON requires decimal values for mode bits.
                                  If not specified, the volume defaultMode will be used.
                                  This might be in conflict with other options that affect the file
                                  mode, like fsGroup, and the result can be other mode bits set.
                                format: int32
                                type: integer
                              path:
                                description: |-
                                  path is the relative path of the file to map the key to.
                                  May not be an absolute path.
                                  May not contain the path element '..'.
                                  May not start with the string '..'.
                                type: string
                            required:
                            - key
                            - path
                            type: object
                          type: array
                          x-kubernetes-list-type: atomic
                        name:
                          default: ""
                          description: |-
                            Name of the referent.
                            This field is effectively required, but due to backwards compatibility is
                            allowed to be empty. Instances of this type with an empty value here are
                            almost certainly wrong.
                            More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                          type: string
                        optional:
                          description: optional specify whether the ConfigMap or its
                            keys must be defined
                          type: boolean
                      type: object
                      x-kubernetes-map-type: atomic
                    name:
                      description: name identifies the entry. Renaming an entry does
                        not affect its resources.
                      maxLength: 63
                      minLength: 1
                      type: string
                      x-kubernetes-validations:
                      - message: name must consist of lowercase letters, digits and
                          dashes, and must not start or end with a dash
                        rule: self.matches('^[a-z0-9]([-a-z0-9]*[a-z0-9])?$')
                    persistentVolumeClaim:
                      description: |-
                        persistentVolumeClaim is a PersistentVolumeClaim in the same namespace. During a rollout, the old and new pods mount
                        it at the same time, possibly on different nodes.
                      properties:
                        claimName:
                          description: |-
                            claimName is the name of a PersistentVolumeClaim in the same namespace as the pod using this volume.
                            More info: https://kubernetes.io/docs/concepts/storage/persistent-volumes#persistentvolumeclaims
                          type: string
                        readOnly:
                          description: |-
                            readOnly Will force the ReadOnly setting in VolumeMounts.
                            Default false.
                          type: boolean
                      required:
                      - claimName
                      type: object
                    secret:
                      description: secret is a Secret in the same namespace.
                      properties:
                        defaultMode:
                          description: |-
                            defaultMode is Optional: mode bits used to set permissions on created files by default.
                            Must be an octal value between 0000 and 0777 or a decimal value between 0 and 511.
                            YAML accepts both octal and decimal values, JSON requires decimal values
                            for mode bits. Defaults to 0644.
                            Directories within the path are not affected by this setting.
                            This might be in conflict with other options that affect the file
                            mode, like fsGroup, and the result can be other mode bits set.
                          format: int32
                          type: integer
                        items:
                          description: |-
                            items If unspecified, each key-value pair in the Data field of the referenced
                            Secret will be projected into the volume as a file whose name is the
                            key and content is the value. If specified, the listed keys will be
                            projected into the specified paths, and unlisted keys will not be
                            present. If a key is specified which is not present in the Secret,
                            the volume setup will error unless it is marked optional. Paths must be
                            relative and may not contain the '..' path or start with '..'.
                          items:
                            description: Maps a string key to a path within a volume.
                            properties:
                              key:
                                description: key is the key to project.
                                type: string
                              mode:
                                description: |-
                                  mode is Optional: mode bits used to set permissions on this file.
                                  Must be an octal value between 0000 and 0777 or a decimal value between 0 and 511.
                                  YAML accepts both octal and decimal values, JSON requires decimal values for mode bits.
                                  If not specified, the volume defaultMode will be used.
                                  This might be in conflict with other options that affect the file
                                  mode, like fsGroup, and the result can be other mode bits set.
                                format: int32
                                type: integer
                              path:
                                description: |-
                                  path is the relative path of the file to map the key to.
                                  May not be an absolute path.
                                  May not contain the path element '..'.
                                  May not start with the string '..'.
                                type: string
                            required:
                            - key
                            - path
                            type: object
                          type: array
                          x-kubernetes-list-type: atomic
                        optional:
                          description: optional field specify whether the Secret or
                            its keys must be defined
                          type: boolean
                        secretName:
                          description: |-
                            secretName is the name of the secret in the pod's namespace to use.
                            More info: https://kubernetes.io/docs/concepts/storage/volumes#secret
                          type: string
                      type: object
                  required:
                  - name
                  type: object
                  x-kubernetes-validations:
                  - message: a manifest must have exactly one of secret, configMap
                      and persistentVolumeClaim
                    rule: '[has(self.secret), has(self.configMap), has(self.persistentVolumeClaim)].exists_one(x,
                      x)'
                maxItems: 32
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - name
                x-kubernetes-list-type: map
              monitoring:
                description: monitoring exposes the metrics of the control plane components
                  to Prometheus. It is disabled by default.
                properties:
                  enabled:
                    description: |-
                      enabled serves the metrics of the API server, controller manager, scheduler, konnectivity, and etcd or kine to clients
                      that have the provider's metrics client certificate. Changing it restarts the k0s and etcd pods. Defaults to false.
                    type: boolean
                  prometheusImage:
                    description: prometheusImage is accepted for compatibility with
                      k0sproject's k0smotron and has no effect.
                    maxLength: 512
                    minLength: 0
                    type: string
                  proxyImage:
                    description: proxyImage is accepted for compatibility with k0sproject's
                      k0smotron and has no effect.
                    maxLength: 512
                    minLength: 0
                    type: string
                type: object
              mounts:
                description: |-
                  mounts are Secrets, ConfigMaps and PersistentVolumeClaims to mount in the k0s container, for example to provide an
                  audit policy file to the API server. By default, editing a mounted Secret or ConfigMap triggers a rollout.
                items:
                  description: Mount is a volume to mount in the k0s container.
                  properties:
                    configMap:
                      description: configMap is a ConfigMap in the same namespace.
                      properties:
                        defaultMode:
                          description: |-
                            defaultMode is optional: mode bits used to set permissions on created files by default.
                            Must be an octal value between 0000 and 0777 or a decimal value between 0 and 511.
                            YAML accepts both octal and decimal values, JSON requires decimal values for mode bits.
                            Defaults to 0644.
                            Directories within the path are not affected by this setting.
                            This might be in conflict with other options that affect the file
                            mode, like fsGroup, and the result can be other mode bits set.
                          format: int32
                          type: integer
                        items:
                          description: |-
                            items if unspecified, each key-value pair in the Data field of the referenced
                            ConfigMap will be projected into the volume as a file whose name is the
                            key and content is the value. If specified, the listed keys will be
                            projected into the specified paths, and unlisted keys will not be
                            present. If a key is specified which is not present in the ConfigMap,
                            the volume setup will error unless it is marked optional. Paths must be
                            relative and may not contain the '..' path or start with '..'.
                          items:
                            description: Maps a string key to a path within a volume.
                            properties:
                              key:
                                description: key is the key to project.
                                type: string
                              mode:
                                description: |-
                                  mode is Optional: mode bits used to set permissions on this file.
                                  Must be an octal value between 0000 and 0777 or a decimal value between 0 and 511.
                                  YAML accepts both octal and decimal values, JSON requires decimal values for mode bits.
                                  If not specified, the volume defaultMode will be used.
                                  This might be in conflict with other options that affect the file
                                  mode, like fsGroup, and the result can be other mode bits set.
                                format: int32
                                type: integer
                              path:
                                description: |-
                                  path is the relative path of the file to map the key to.
                                  May not be an absolute path.
                                  May not contain the path element '..'.
                                  May not start with the string '..'.
                                type: string
                            required:
                            - key
                            - path
                            type: object
                          type: array
                          x-kubernetes-list-type: atomic
                        name:
                          default: ""
                          description: |-
                            Name of the referent.
                            This field is effectively required, but due to backwards compatibility is
                            allowed to be empty. Instances of this type with an empty value here are
                            almost certainly wrong.
                            More info: https://kubernetes.io/docs/concepts/overview/working-with-objects/names/#names
                          type: string
                        optional:
                          description: optional specify whether the ConfigMap or its
                            keys must be defined
                          type: boolean
                      type: object
                      x-kubernetes-map-type: atomic
                    path:
                      description: path is the absolute path at which the volume is
                        mounted.
                      maxLength: 1024
                      minLength: 2
                      type: string
                      x-kubernetes-validations:
                      - message: path must be an absolute path
                        rule: self.matches('^(/[A-Za-z0-9._-]+)+$') && !self.contains('..')
                      - message: path would hide files that k0s needs; use a dedicated
                          directory, for example under /var/lib/k0s
                        rule: '!(self in [''/run'', ''/tmp'', ''/var'', ''/var/lib'',
                          ''/var/lib/k0s'', ''/var/lib/k0s/pki'', ''/var/lib/k0s/bin'',
                          ''/var/lib/k0s/manifests'', ''/var/lib/k0s/k0s.yaml'', ''/run/k0s'',
                          ''/etc'', ''/usr'', ''/usr/local'', ''/usr/local/bin'',
                          ''/proc'', ''/dev''])'
                    persistentVolumeClaim:
                      description: persistentVolumeClaim is a PersistentVolumeClaim
                        in the same namespace.
                      properties:
                        claimName:
                          description: |-
                            claimName is the name of a PersistentVolumeClaim in the same namespace as the pod using this volume.
                            More info: https://kubernetes.io/docs/concepts/storage/persistent-volumes#persistentvolumeclaims
                          type: string
                        readOnly:
                          description: |-
                            readOnly Will force the ReadOnly setting in VolumeMounts.
                            Default false.
                          type: boolean
                      required:
                      - claimName
                      type: object
                    readOnly:
                      description: readOnly mounts a PersistentVolumeClaim read-only.
                        Secrets and ConfigMaps are always read-only. Defaults to false.
                      type: boolean
                    secret:
                      description: secret is a Secret in the same namespace.
                      properties:
                        defaultMode:
                          description: |-
                            defaultMode is Optional: mode bits used to set permissions on created files by default.
                            Must be an octal value between 0000 and 0777 or a decimal value between 0 and 511.
                            YAML accepts both octal and decimal values, JSON requires decimal values
                            for mode bits. Defaults to 0644.
                            Directories within the path are not affected by this setting.
                            This might be in conflict with other options that affect the file
                            mode, like fsGroup, and the result can be other mode bits set.
                          format: int32
                          type: integer
                        items:
                          description: |-
                            items If unspecified, each key-value pair in the Data field of the referenced
                            Secret will be projected into the volume as a file whose name is the
                            key and content is the value. If specified, the listed keys will be
                            projected into the specified paths, and unlisted keys will not be
                            present. If a key is specified which is not present in the Secret,
                            the volume setup will error unless it is marked optional. Paths must be
                            relative and may not contain the '..' path or start with '..'.
                          items:
                            description: Maps a string key to a path within a volume.
                            properties:
                              key:
                                description: key is the key to project.
                                type: string
                              mode:
                                description: |-
                                  mode is Optional: mode bits used to set permissions on this file.
                                  Must be an octal value between 0000 and 0777 or a decimal value between 0 and 511.
                                  YAML accepts both octal and decimal values, JSON requires decimal values for mode bits.
                                  If not specified, the volume defaultMode will be used.
                                  This might be in conflict with other options that affect the file
                                  mode, like fsGroup, and the result can be other mode bits set.
                                format: int32
                                type: integer
                              path:
                                description: |-
                                  path is the relative path of the file to map the key to.
                                  May not be an absolute path.
                                  May not contain the path element '..'.
                                  May not start with the string '..'.
                                type: string
                            required:
                            - key
                            - path
                            type: object
                          type: array
                          x-kubernetes-list-type: atomic
                        optional:
                          description: optional field specify whether the Secret or
                            its keys must be defined
                          type: boolean
                        secretName:
                          description: |-
                            secretName is the name of the secret in the pod's namespace to use.
                            More info: https://kubernetes.io/docs/concepts/storage/volumes#secret
                          type: string
                      type: object
                    updatePolicy:
                      description: |-
                        updatePolicy determines the effect of editing the Secret or ConfigMap. Rollout, the default, replaces the pods, and
                        the old pods keep the previous content until a new pod is ready. InPlace updates the files in the running pods
                        without testing them; use it for files that the API server reloads.
                      enum:
                      - Rollout
                      - InPlace
                      type: string
                  required:
                  - path
                  type: object
                  x-kubernetes-validations:
                  - message: a mount must have exactly one of secret, configMap and
                      persistentVolumeClaim
                    rule: '(has(self.secret) ? 1 : 0) + (has(self.configMap) ? 1 :
                      0) + (has(self.persistentVolumeClaim) ? 1 : 0) == 1'
                  - message: changes in a persistentVolumeClaim cannot trigger a rollout;
                      remove updatePolicy, or use a secret or configMap
                    rule: '!has(self.persistentVolumeClaim) || !has(self.updatePolicy)
                      || self.updatePolicy == ''InPlace'''
                maxItems: 32
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - path
                x-kubernetes-list-type: map
              nodeSelector:
                additionalProperties:
                  type: string
                description: nodeSelector restricts the k0s and etcd pods to nodes
                  with these labels.
                type: object
              patches:
                description: |-
                  patches modify the generated pod templates and Service. Use them only for settings that have no dedicated field,
                  because the generated objects can change between provider releases. Host access, ServiceAccount tokens and
                  externalIPs are rejected unless the manager runs with --allow-unsafe-patches.
                items:
                  description: Patch modifies objects that the provider generates.
                    Patches are validated at admission.
                  properties:
                    patch:
                      description: patch is the change to apply to the selected objects.
                      properties:
                        content:
                          description: |-
                            content is the patch as YAML or JSON. For a Deployment or StatefulSet, it can change labels, annotations and
                            spec.template. For the k0s Deployment, it can also change strategy, minReadySeconds and progressDeadlineSeconds.
                          maxLength: 65536
                          minLength: 2
                          type: string
                        type:
                          description: 'type is the patch format: strategic, merge
                            (RFC 7386) or json (RFC 6902). Defaults to strategic.'
                          enum:
                          - strategic
                          - merge
                          - json
                          type: string
                      required:
                      - content
                      type: object
                    target:
                      description: target selects the objects to patch.
                      properties:
                        component:
                          description: |-
                            component limits the patch to k0s ("control-plane" or "cluster") or to etcd ("etcd"). Defaults to both. The other
                            values are accepted for compatibility with k0sproject's k0smotron and have no effect.
                          enum:
                          - control-plane
                          - cluster
                          - etcd
                          - cluster-config
                          - entrypoint
                          - telemetry
                          - monitoring
                          - ingress
                          - kubeconfig
                          type: string
                        kind:
                          description: |-
                            kind is the kind of object to patch. Service selects the API server's Service. Deployment and StatefulSet are
                            interchangeable and select the pod templates. The other kinds are accepted for compatibility with k0sproject's
                            k0smotron and have no effect.
                          enum:
                          - Deployment
                          - StatefulSet
                          - Service
                          - ConfigMap
                          - Secret
                          - CronJob
                          - Ingress
                          type: string
                      required:
                      - kind
                      type: object
                  required:
                  - patch
                  - target
                  type: object
                maxItems: 32
                minItems: 1
                type: array
                x-kubernetes-list-type: atomic
              persistence:
                description: |-
                  persistence is accepted for compatibility with k0sproject's k0smotron and has no effect. k0s pods are stateless;
                  storage.etcd.persistence configures the volumes that contain the cluster's data.
                properties:
                  autoDeletePVCs:
                    description: autoDeletePVCs is ignored. See storage.etcd.autoDeletePVCs.
                    type: boolean
                  hostPath:
                    description: hostPath is ignored.
                    maxLength: 4096
                    type: string
                  persistentVolumeClaim:
                    description: persistentVolumeClaim is ignored.
                    type: object
                    x-kubernetes-preserve-unknown-fields: true
                  type:
                    description: type is ignored.
                    maxLength: 63
                    type: string
                type: object
              podMetadata:
                description: podMetadata contains labels and annotations to add to
                  the k0s and etcd pods.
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
                description: priorityClassName is the PriorityClass of the k0s and
                  etcd pods.
                maxLength: 253
                minLength: 1
                type: string
              remoteHostCluster:
                description: remoteHostCluster runs the pods in another cluster, in
                  a namespace with the same name. It cannot be added or removed.
                properties:
                  kubeconfigRef:
                    description: kubeconfigRef references the kubeconfig for the host
                      cluster. It must have an inline CA and inline credentials.
                    properties:
                      key:
                        description: key is the key of the kubeconfig in the Secret.
                          Defaults to value.
                        maxLength: 253
                        minLength: 1
                        pattern: ^[-._a-zA-Z0-9]+$
                        type: string
                      name:
                        description: name is the name of the Secret.
                        maxLength: 253
                        minLength: 1
                        type: string
                      namespace:
                        description: namespace must be the namespace of the control
                          plane, which is the default.
                        maxLength: 63
                        minLength: 1
                        type: string
                    required:
                    - name
                    type: object
                  syncReferencedObjects:
                    description: |-
                      syncReferencedObjects is accepted for compatibility with k0sproject's k0smotron and has no effect. Referenced
                      Secrets and ConfigMaps are always copied to the host cluster.
                    type: boolean
                required:
                - kubeconfigRef
                type: object
              replicas:
                default: 1
                description: |-
                  replicas is the number of k0s pods. One replica is enough for rollouts without downtime, because the new pod starts
                  before the old one stops. Use more replicas to tolerate a node failure. 0 hibernates the control plane: all pods,
                  including etcd, are stopped, and the data, endpoint and certificates are retained. Defaults to 1.
                format: int32
                minimum: 0
                type: integer
              resources:
                description: |-
                  resources are the requests and limits of the k0s container. Defaults to requests of 200m CPU and 512Mi memory.
                  512Mi of ephemeral-storage is also requested unless a request or a limit for it is specified.
                properties:
                  claims:
                    description: |-
                      Claims lists the names of resources, defined in spec.resourceClaims,
                      that are used by this container.

                      This field depends on the
                      DynamicResourceAllocation feature gate.

                      This field is immutable. It can only be set for containers.
                    items:
                      description: ResourceClaim references one entry in PodSpec.ResourceClaims.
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
              restoreFrom:
                description: restoreFrom is a snapshot from which a new cluster takes
                  its data and CAs. It is ignored after initialization.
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
                  certificates:
                    description: |-
                      certificates selects the CAs and the ServiceAccount signing key. Restore uses those in the snapshot, so that existing
                      machines can reconnect. Use Generate for a test copy, so that its kubeconfig is not valid for the source cluster.
                      Defaults to Restore.
                    enum:
                    - Restore
                    - Generate
                    type: string
                  claimName:
                    description: |-
                      claimName is the name of an existing PersistentVolumeClaim in the same namespace that stores the snapshots. Several
                      control planes can share the claim, and the provider never deletes it. Mutually exclusive with bucket.
                    maxLength: 253
                    minLength: 1
                    type: string
                  keySecretName:
                    description: |-
                      keySecretName is the name of a Secret whose encryption-key entry contains the output of age-keygen. With
                      secretsEncryption, that key protects the cluster's keys in the snapshots on claimName. Keep a copy of it elsewhere.
                    maxLength: 253
                    minLength: 1
                    type: string
                  newerSnapshots:
                    description: |-
                      newerSnapshots applies if a Cluster with the same namespace and name has left a newer verified snapshot, which
                      indicates an outdated manifest. Block reports the newer snapshot and waits. Ignore proceeds. Defaults to Block.
                    enum:
                    - Block
                    - Ignore
                    type: string
                  serviceAccount:
                    description: |-
                      serviceAccount is the ServiceAccount of the pods that access this location, for example for workload identity. It must
                      differ from spec.serviceAccount of a hosted control plane. Defaults to the namespace's default ServiceAccount.
                    maxLength: 253
                    minLength: 1
                    pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$
                    type: string
                  snapshot:
                    description: snapshot is the path of the snapshot in the volume
                      or bucket, as shown by kubectl get k0smotronbackups.
                    maxLength: 1024
                    minLength: 1
                    type: string
                    x-kubernetes-validations:
                    - message: snapshot must be a relative path without '..' or '$',
                        for example default/tiger/5f0e3c52a1/20261220T101500Z-48213.db
                      rule: '!self.startsWith(''/'') && !self.contains(''..'') &&
                        !self.contains(''$'')'
                required:
                - snapshot
                type: object
                x-kubernetes-validations:
                - message: restoreFrom must have exactly one of claimName and bucket
                  rule: has(self.claimName) != has(self.bucket)
                - message: keySecretName requires claimName; remove it, because a
                    bucket uses the key in bucket.secretName
                  rule: '!has(self.keySecretName) || has(self.claimName)'
              rollout:
                description: rollout triggers a rollout without any other change to
                  the spec.
                minProperties: 1
                properties:
                  after:
                    description: |-
                      after triggers a rollout once this time has passed, if the last rollout was earlier. The new pods get renewed
                      certificates and the pod template of the installed provider version.
                    format: date-time
                    type: string
                type: object
              secretsEncryption:
                description: |-
                  secretsEncryption encrypts Secrets at rest. Adding it or rotating the key restarts the k0s pods twice. Removing it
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
              service:
                description: service configures the Service that exposes the API server
                  and konnectivity.
                minProperties: 1
                properties:
                  annotations:
                    additionalProperties:
                      type: string
                    description: annotations are added to the Service, for example
                      to configure its load balancer.
                    type: object
                  apiPort:
                    description: |-
                      apiPort is the Service port of the API server. Defaults to 30443 for LoadBalancer and to 6443 otherwise. For NodePort,
                      it is also the node port; if it is omitted, Kubernetes allocates the node port.
                    format: int32
                    maximum: 65535
                    minimum: 1
                    type: integer
                  konnectivityPort:
                    description: |-
                      konnectivityPort is the Service port for the konnectivity agents on the machines. Defaults to 30132 for LoadBalancer
                      and to 8132 otherwise. For NodePort, it is also the node port; if it is omitted, Kubernetes allocates the node port.
                    format: int32
                    maximum: 65535
                    minimum: 1
                    type: integer
                  loadBalancerClass:
                    description: loadBalancerClass selects the load balancer implementation.
                      Requires type LoadBalancer. Immutable.
                    maxLength: 317
                    minLength: 1
                    type: string
                  name:
                    description: |-
                      name is the name of the Service. Defaults to the Cluster's name with the suffix -api. An existing Service is adopted,
                      and keeps its address, if it has no controller and has the labels cluster.x-k8s.io/cluster-name and
                      k0smotron.io/role=api. Immutable.
                    maxLength: 63
                    minLength: 1
                    pattern: ^[a-z]([-a-z0-9]*[a-z0-9])?$
                    type: string
                  type:
                    description: |-
                      type is the type of the Service. Defaults to ClusterIP, which is reachable only from the management cluster's network.
                      Once the endpoint is set, the type can be changed only if externalAddress or ingress is set.
                    enum:
                    - ClusterIP
                    - NodePort
                    - LoadBalancer
                    type: string
                type: object
                x-kubernetes-validations:
                - fieldPath: .konnectivityPort
                  message: service.apiPort and service.konnectivityPort must differ
                  rule: '!has(self.apiPort) || !has(self.konnectivityPort) || self.apiPort
                    != self.konnectivityPort'
                - fieldPath: .loadBalancerClass
                  message: service.loadBalancerClass requires service.type LoadBalancer
                  rule: '!has(self.loadBalancerClass) || (has(self.type) && self.type
                    == ''LoadBalancer'')'
              serviceAccount:
                description: |-
                  serviceAccount is the name of the pods' ServiceAccount, for use with admission or network policies. Its token is not
                  mounted. Defaults to "default".
                maxLength: 253
                minLength: 1
                type: string
              storage:
                description: storage configures the API server's datastore. Defaults
                  to an etcd cluster that the provider manages.
                minProperties: 1
                properties:
                  etcd:
                    description: etcd configures the etcd cluster that the provider
                      manages. Allowed only if type is etcd.
                    minProperties: 1
                    properties:
                      autoDeletePVCs:
                        description: |-
                          autoDeletePVCs controls whether the etcd PersistentVolumeClaims are deleted together with the Cluster. Set it to
                          false to retain the data. Defaults to true.
                        type: boolean
                      image:
                        description: |-
                          image is the etcd image, version 3.6 or later. Defaults to the provider's etcd image; an existing cluster moves to a
                          newer default minor version only through spec.rollout.after. Minor versions cannot be skipped or downgraded.
                        maxLength: 512
                        minLength: 1
                        type: string
                      persistence:
                        description: persistence configures the volume of each etcd
                          member.
                        minProperties: 1
                        properties:
                          size:
                            anyOf:
                            - type: integer
                            - type: string
                            description: |-
                              size is the size of each volume, at least 1Gi. Defaults to 5Gi. The etcd database quota is 40% of the size (less on
                              small volumes), up to 8Gi. Increasing the size expands the volumes if the StorageClass allows it. Volumes never shrink.
                            pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                            x-kubernetes-int-or-string: true
                            x-kubernetes-validations:
                            - message: size must be at least 1Gi because the etcd
                                write-ahead log needs up to 512Mi
                              rule: quantity(string(self)).isGreaterThan(quantity('1023Mi'))
                          storageClass:
                            description: storageClass is the StorageClass of the volumes.
                              Defaults to the management cluster's default class.
                              Immutable.
                            maxLength: 253
                            minLength: 1
                            type: string
                        type: object
                      replicas:
                        description: |-
                          replicas is the number of etcd members: 1, 3 or 5. Three members tolerate one failure, and five tolerate two.
                          Defaults to 3 if spec.replicas is greater than 1, and to 1 otherwise. Scaling spec.replicas to or from 0 does not
                          change the number of members.
                        enum:
                        - 1
                        - 3
                        - 5
                        format: int32
                        type: integer
                      resources:
                        description: resources are the requests and limits of the
                          etcd container. Defaults to requests of 100m CPU and 128Mi
                          memory.
                        properties:
                          claims:
                            description: |-
                              Claims lists the names of resources, defined in spec.resourceClaims,
                              that are used by this container.

                              This field depends on the
                              DynamicResourceAllocation feature gate.

                              This field is immutable. It can only be set for containers.
                            items:
                              description: ResourceClaim references one entry in PodSpec.ResourceClaims.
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
                    type: object
                  external:
                    description: external configures the connection to a user-managed
                      etcd cluster. Required if type is external.
                    properties:
                      endpoints:
                        description: endpoints are the client URLs of the etcd members,
                          for example https://etcd-0.example.org:2379.
                        items:
                          maxLength: 512
                          type: string
                        maxItems: 16
                        minItems: 1
                        type: array
                        x-kubernetes-list-type: set
                        x-kubernetes-validations:
                        - message: each endpoint must have the form https://host:port,
                            without a path
                          rule: self.all(e, e.matches('^https://[^/,$ ]+$'))
                      secretName:
                        description: |-
                          secretName is the name of a Secret in the same namespace that contains the etcd CA certificate (ca.crt) and a client
                          certificate (tls.crt and tls.key). Renewing the client certificate triggers a rollout.
                        maxLength: 253
                        minLength: 1
                        type: string
                    required:
                    - endpoints
                    - secretName
                    type: object
                  kine:
                    description: kine configures a database that the API server accesses
                      through kine. Required if type is kine.
                    minProperties: 1
                    properties:
                      dataSourceSecretName:
                        description: |-
                          dataSourceSecretName is the name of a Secret in the same namespace. Its K0SMOTRON_KINE_DATASOURCE_URL entry must
                          contain the data source URL, for example postgres://user:password@host:5432/database.
                        maxLength: 253
                        minLength: 1
                        type: string
                      dataSourceURL:
                        description: dataSourceURL is not supported, because the URL
                          contains credentials. Use dataSourceSecretName instead.
                        maxLength: 4096
                        minLength: 1
                        type: string
                    type: object
                    x-kubernetes-validations:
                    - fieldPath: .dataSourceURL
                      message: dataSourceURL is not supported because it contains
                        credentials; store the URL under the key K0SMOTRON_KINE_DATASOURCE_URL
                        of a Secret in the same namespace and set dataSourceSecretName
                      rule: '!has(self.dataSourceURL)'
                    - fieldPath: .dataSourceSecretName
                      message: dataSourceSecretName is required; set it to the name
                        of a Secret in the same namespace with the key K0SMOTRON_KINE_DATASOURCE_URL
                      rule: has(self.dataSourceURL) || has(self.dataSourceSecretName)
                  type:
                    description: 'type is the datastore type: etcd (managed by the
                      provider), kine or external. Defaults to etcd. Immutable.'
                    enum:
                    - etcd
                    - kine
                    - external
                    type: string
                type: object
                x-kubernetes-validations:
                - fieldPath: .kine
                  message: storage.kine is required if storage.type is kine, and forbidden
                    otherwise
                  rule: (has(self.type) && self.type == 'kine') == has(self.kine)
                - fieldPath: .external
                  message: storage.external is required if storage.type is external,
                    and forbidden otherwise
                  rule: (has(self.type) && self.type == 'external') == has(self.external)
                - fieldPath: .etcd
                  message: storage.etcd requires storage.type etcd
                  rule: '!has(self.etcd) || !has(self.type) || self.type == ''etcd'''
              tolerations:
                description: tolerations allow the k0s and etcd pods to run on tainted
                  nodes.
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
              topologySpreadConstraints:
                description: |-
                  topologySpreadConstraints control how the k0s and etcd pods are spread. Defaults to a best-effort spread across nodes
                  and zones.
                items:
                  description: TopologySpreadConstraint specifies how to spread matching
                    pods among the given topology.
                  properties:
                    labelSelector:
                      description: |-
                        LabelSelector is used to find matching pods.
                        Pods that match this label selector are counted to determine the number of pods
                        in their corresponding topology domain.
                      properties:
                        matchExpressions:
                          description: matchExpressions is a list of label selector
                            requirements. The requirements are ANDed.
                          items:
                            description: |-
                              A label selector requirement is a selector that contains values, a key, and an operator that
                              relates the key and values.
                            properties:
                              key:
                                description: key is the label key that the selector
                                  applies to.
                                type: string
                              operator:
                                description: |-
                                  operator represents a key's relationship to a set of values.
                                  Valid operators are In, NotIn, Exists and DoesNotExist.
                                type: string
                              values:
                                description: |-
                                  values is an array of string values. If the operator is In or NotIn,
                                  the values array must be non-empty. If the operator is Exists or DoesNotExist,
                                  the values array must be empty. This array is replaced during a strategic
                                  merge patch.
                                items:
                                  type: string
                                type: array
                                x-kubernetes-list-type: atomic
                            required:
                            - key
                            - operator
                            type: object
                          type: array
                          x-kubernetes-list-type: atomic
                        matchLabels:
                          additionalProperties:
                            type: string
                          description: |-
                            matchLabels is a map of {key,value} pairs. A single {key,value} in the matchLabels
                            map is equivalent to an element of matchExpressions, whose key field is "key", the
                            operator is "In", and the values array contains only "value". The requirements are ANDed.
                          type: object
                      type: object
                      x-kubernetes-map-type: atomic
                    matchLabelKeys:
                      description: |-
                        MatchLabelKeys is a set of pod label keys to select the pods over which
                        spreading will be calculated. The keys are used to lookup values from the
                        incoming pod labels, those key-value labels are ANDed with labelSelector
                        to select the group of existing pods over which spreading will be calculated
                        for the incoming pod. The same key is forbidden to exist in both MatchLabelKeys and LabelSelector.
                        MatchLabelKeys cannot be set when LabelSelector isn't set.
                        Keys that don't exist in the incoming pod labels will
                        be ignored. A null or empty list means only match against labelSelector.

                        This is a beta field and requires the MatchLabelKeysInPodTopologySpread feature gate to be enabled (enabled by default).
                      items:
                        type: string
                      type: array
                      x-kubernetes-list-type: atomic
                    maxSkew:
                      description: |-
                        MaxSkew describes the degree to which pods may be unevenly distributed.
                        When `whenUnsatisfiable=DoNotSchedule`, it is the maximum permitted difference
                        between the number of matching pods in the target topology and the global minimum.
                        The global minimum is the minimum number of matching pods in an eligible domain
                        or zero if the number of eligible domains is less than MinDomains.
                        For example, in a 3-zone cluster, MaxSkew is set to 1, and pods with the same
                        labelSelector spread as 2/2/1:
                        In this case, the global minimum is 1.
                        | zone1 | zone2 | zone3 |
                        |  P P  |  P P  |   P   |
                        - if MaxSkew is 1, incoming pod can only be scheduled to zone3 to become 2/2/2;
                        scheduling it onto zone1(zone2) would make the ActualSkew(3-1) on zone1(zone2)
                        violate MaxSkew(1).
                        - if MaxSkew is 2, incoming pod can be scheduled onto any zone.
                        When `whenUnsatisfiable=ScheduleAnyway`, it is used to give higher precedence
                        to topologies that satisfy it.
                        It's a required field. Default value is 1 and 0 is not allowed.
                      format: int32
                      type: integer
                    minDomains:
                      description: |-
                        MinDomains indicates a minimum number of eligible domains.
                        When the number of eligible domains with matching topology keys is less than minDomains,
                        Pod Topology Spread treats "global minimum" as 0, and then the calculation of Skew is performed.
                        And when the number of eligible domains with matching topology keys equals or greater than minDomains,
                        this value has no effect on scheduling.
                        As a result, when the number of eligible domains is less than minDomains,
                        scheduler won't schedule more than maxSkew Pods to those domains.
                        If value is nil, the constraint behaves as if MinDomains is equal to 1.
                        Valid values are integers greater than 0.
                        When value is not nil, WhenUnsatisfiable must be DoNotSchedule.

                        For example, in a 3-zone cluster, MaxSkew is set to 2, MinDomains is set to 5 and pods with the same
                        labelSelector spread as 2/2/2:
                        | zone1 | zone2 | zone3 |
                        |  P P  |  P P  |  P P  |
                        The number of domains is less than 5(MinDomains), so "global minimum" is treated as 0.
                        In this situation, new pod with the same labelSelector cannot be scheduled,
                        because computed skew will be 3(3 - 0) if new Pod is scheduled to any of the three zones,
                        it will violate MaxSkew.
                      format: int32
                      type: integer
                    nodeAffinityPolicy:
                      description: |-
                        NodeAffinityPolicy indicates how we will treat Pod's nodeAffinity/nodeSelector
                        when calculating pod topology spread skew. Options are:
                        - Honor: only nodes matching nodeAffinity/nodeSelector are included in the calculations.
                        - Ignore: nodeAffinity/nodeSelector are ignored. All nodes are included in the calculations.

                        If this value is nil, the behavior is equivalent to the Honor policy.
                      type: string
                    nodeTaintsPolicy:
                      description: |-
                        NodeTaintsPolicy indicates how we will treat node taints when calculating
                        pod topology spread skew. Options are:
                        - Honor: nodes without taints, along with tainted nodes for which the incoming pod
                        has a toleration, are included.
                        - Ignore: node taints are ignored. All nodes are included.

                        If this value is nil, the behavior is equivalent to the Ignore policy.
                      type: string
                    topologyKey:
                      description: |-
                        TopologyKey is the key of node labels. Nodes that have a label with this key
                        and identical values are considered to be in the same topology.
                        We consider each <key, value> as a "bucket", and try to put balanced number
                        of pods into each bucket.
                        We define a domain as a particular instance of a topology.
                        Also, we define an eligible domain as a domain whose nodes meet the requirements of
                        nodeAffinityPolicy and nodeTaintsPolicy.
                        e.g. If TopologyKey is "kubernetes.io/hostname", each Node is a domain of that topology.
                        And, if TopologyKey is "topology.kubernetes.io/zone", each zone is a domain of that topology.
                        It's a required field.
                      type: string
                    whenUnsatisfiable:
                      description: |-
                        WhenUnsatisfiable indicates how to deal with a pod if it doesn't satisfy
                        the spread constraint.
                        - DoNotSchedule (default) tells the scheduler not to schedule it.
                        - ScheduleAnyway tells the scheduler to schedule the pod in any location,
                          but giving higher precedence to topologies that would help reduce the
                          skew.
                        A constraint is considered "Unsatisfiable" for an incoming pod
                        if and only if every possible node assignment for that pod would violate
                        "MaxSkew" on some topology.
                        For example, in a 3-zone cluster, MaxSkew is set to 1, and pods with the same
                        labelSelector spread as 3/1/1:
                        | zone1 | zone2 | zone3 |
                        | P P P |   P   |   P   |
                        If WhenUnsatisfiable is set to DoNotSchedule, incoming pod can only be scheduled
                        to zone2(zone3) to become 3/2/1(3/1/2) as ActualSkew(2-1) on zone2(zone3) satisfies
                        MaxSkew(1). In other words, the cluster can still be imbalanced, but scheduler
                        won't make it *more* imbalanced.
                        It's a required field.
                      type: string
                  required:
                  - maxSkew
                  - topologyKey
                  - whenUnsatisfiable
                  type: object
                maxItems: 16
                minItems: 1
                type: array
                x-kubernetes-list-type: atomic
              version:
                description: |-
                  version is the k0s version: vX.Y.Z, vX.Y.Z+k0s or vX.Y.Z+k0s.N. The build number N defaults to 0 unless image or
                  k0sBuild specifies it. The minor version can be raised by one at a time and cannot be lower than the running version.
                maxLength: 64
                minLength: 1
                type: string
                x-kubernetes-validations:
                - message: version must be vX.Y.Z, vX.Y.Z+k0s or vX.Y.Z+k0s.N, for
                    example v1.36.3+k0s.2
                  rule: self.matches('^v?1[.][0-9]{1,3}[.][0-9]{1,3}([+-]k0s([.][0-9]{1,4})?)?$')
              workerUpdateStrategy:
                description: |-
                  workerUpdateStrategy specifies how MachineDeployments change the k0s release of their workers. Recreate, the default,
                  replaces the Machines. InPlace enables k0s autopilot for the workers, and requires the in-place update extension of
                  the bootstrap provider. Changing it restarts the k0s pods. Existing workers apply it when k0s restarts on them.
                enum:
                - Recreate
                - InPlace
                type: string
            required:
            - version
            type: object
            x-kubernetes-validations:
            - fieldPath: .image
              message: the image tag must have the same vX.Y.Z as version; change
                version and the tag together, or remove the tag
              rule: '!has(self.image) || !self.image.matches(''^.+:[^/]*$'') || (self.image.substring(self.image.lastIndexOf('':'')
                + 1) + ''-'').startsWith((self.version.startsWith(''v'') ? "" : ''v'')
                + self.version.split(''+'')[0] + ''-'')'
            - fieldPath: .externalAddress
              message: externalAddress must match controlPlaneEndpoint, which is immutable
                because every machine and kubeconfig uses it; set externalAddress
                to the same host (and port) or remove it, and add other names to k0sConfig.spec.api.sans
              rule: '!has(self.externalAddress) || !has(self.controlPlaneEndpoint)
                || !has(self.controlPlaneEndpoint.host) || self.externalAddress.replace(''['',
                "").replace('']'', "") == self.controlPlaneEndpoint.host || (has(self.controlPlaneEndpoint.port)
                && self.externalAddress.replace(''['', "").replace('']'', "").startsWith(self.controlPlaneEndpoint.host
                + '':'') && self.externalAddress.matches('':[0-9]{1,5}$'') && int(self.externalAddress.substring(self.externalAddress.lastIndexOf('':'')
                + 1)) == self.controlPlaneEndpoint.port)'
            - fieldPath: .controlPlaneEndpoint
              message: controlPlaneEndpoint requires both host and port; omit it to
                let the provider set it
              rule: '!has(self.controlPlaneEndpoint) || (has(self.controlPlaneEndpoint.host)
                && has(self.controlPlaneEndpoint.port))'
            - fieldPath: .controlPlaneEndpoint
              message: controlPlaneEndpoint is immutable once set, because every machine
                and kubeconfig uses it; to change the address, update the DNS record
                or create a new Cluster
              rule: '!has(oldSelf.controlPlaneEndpoint) || (has(self.controlPlaneEndpoint)
                && self.controlPlaneEndpoint == oldSelf.controlPlaneEndpoint)'
            - fieldPath: .service
              message: service.type can only change while externalAddress is set,
                because machines use the address of the Service; create a new Cluster
                with an externalAddress and migrate the workloads
              rule: 'has(self.externalAddress) || has(self.ingress) || !has(oldSelf.controlPlaneEndpoint)
                || (has(self.service) && has(self.service.type) ? self.service.type
                : ''ClusterIP'') == (has(oldSelf.service) && has(oldSelf.service.type)
                ? oldSelf.service.type : ''ClusterIP'')'
            - fieldPath: .service
              message: service.apiPort can only change while externalAddress is set,
                because machines connect to this port of the Service; keep the current
                port
              rule: 'has(self.externalAddress) || has(self.ingress) || !has(oldSelf.controlPlaneEndpoint)
                || (has(self.service) && has(self.service.apiPort) ? self.service.apiPort
                : has(self.service) && has(self.service.type) && self.service.type
                == ''LoadBalancer'' ? 30443 : 6443) == (has(oldSelf.service) && has(oldSelf.service.apiPort)
                ? oldSelf.service.apiPort : has(oldSelf.service) && has(oldSelf.service.type)
                && oldSelf.service.type == ''LoadBalancer'' ? 30443 : 6443) || (has(self.controlPlaneEndpoint)
                && (has(self.service) && has(self.service.apiPort) ? self.service.apiPort
                : has(self.service) && has(self.service.type) && self.service.type
                == ''LoadBalancer'' ? 30443 : 6443) == self.controlPlaneEndpoint.port)'
            - fieldPath: .service
              message: service.konnectivityPort can only change while externalAddress
                is set, because the konnectivity agents connect to this port of the
                Service; keep the current port
              rule: 'has(self.externalAddress) || has(self.ingress) || !has(oldSelf.controlPlaneEndpoint)
                || (has(self.service) && has(self.service.konnectivityPort) ? self.service.konnectivityPort
                : has(self.service) && has(self.service.type) && self.service.type
                == ''LoadBalancer'' ? 30132 : 8132) == (has(oldSelf.service) && has(oldSelf.service.konnectivityPort)
                ? oldSelf.service.konnectivityPort : has(oldSelf.service) && has(oldSelf.service.type)
                && oldSelf.service.type == ''LoadBalancer'' ? 30132 : 8132)'
            - fieldPath: .restoreFrom
              message: restoreFrom requires storage.type etcd; restore an external
                datastore with its own tools
              rule: '!has(self.restoreFrom) || !has(self.storage) || !has(self.storage.type)
                || self.storage.type == ''etcd'''
            - fieldPath: .storage
              message: storage.type is immutable because data is not migrated between
                datastores; create a new Cluster and migrate the workloads
              rule: '(has(self.storage) && has(self.storage.type) ? self.storage.type
                : ''etcd'') == (has(oldSelf.storage) && has(oldSelf.storage.type)
                ? oldSelf.storage.type : ''etcd'')'
            - fieldPath: .storage
              message: storage.etcd.persistence.storageClass is immutable because
                existing volumes cannot change their class; restore a backup into
                a new Cluster
              rule: '(has(self.storage) && has(self.storage.etcd) && has(self.storage.etcd.persistence)
                && has(self.storage.etcd.persistence.storageClass) ? self.storage.etcd.persistence.storageClass
                : "") == (has(oldSelf.storage) && has(oldSelf.storage.etcd) && has(oldSelf.storage.etcd.persistence)
                && has(oldSelf.storage.etcd.persistence.storageClass) ? oldSelf.storage.etcd.persistence.storageClass
                : "")'
            - fieldPath: .service
              message: service.loadBalancerClass is immutable because Kubernetes does
                not allow changing it on a Service; create a new Cluster
              rule: '(has(self.service) && has(self.service.type) ? self.service.type
                : "") != ''LoadBalancer'' || (has(oldSelf.service) && has(oldSelf.service.type)
                ? oldSelf.service.type : "") != ''LoadBalancer'' || (has(self.service)
                && has(self.service.loadBalancerClass) ? self.service.loadBalancerClass
                : "") == (has(oldSelf.service) && has(oldSelf.service.loadBalancerClass)
                ? oldSelf.service.loadBalancerClass : "")'
            - fieldPath: .service
              message: service.name is immutable because another Service would have
                another address; keep the current value in your manifest
              rule: '(has(self.service) && has(self.service.name) ? self.service.name
                : "") == (has(oldSelf.service) && has(oldSelf.service.name) ? oldSelf.service.name
                : "")'
            - fieldPath: .backup
              message: backup requires storage.type etcd; back up an external datastore
                with its own tools
              rule: '!has(self.backup) || !has(self.storage) || !has(self.storage.type)
                || self.storage.type == ''etcd'''
            - fieldPath: .persistence
              message: persistence cannot store the SQLite database in storage.kine.dataSourceURL
                because k0s pods have no persistent volume; remove storage.type and
                storage.kine to use etcd, or use an external database
              rule: '!has(self.persistence) || !has(self.storage) || !has(self.storage.kine)
                || !has(self.storage.kine.dataSourceURL) || !self.storage.kine.dataSourceURL.matches(''^(sqlite|file:)'')'
            - fieldPath: .remoteHostCluster
              message: remoteHostCluster cannot be added or removed, because the data
                would stay behind; restore a snapshot into a new Cluster instead
              rule: has(self.remoteHostCluster) == has(oldSelf.remoteHostCluster)
            - fieldPath: .backup
              message: with secretsEncryption, backups to a volume need an age key
                to protect the keys that they contain; set backup.keySecretName
              rule: '!has(self.secretsEncryption) || !has(self.backup) || !has(self.backup.claimName)
                || has(self.backup.keySecretName)'
          status:
            description: status is the observed state.
            minProperties: 1
            properties:
              availableReplicas:
                description: availableReplicas is the number of control plane pods
                  that are available to serve requests.
                format: int32
                minimum: 0
                type: integer
              backup:
                description: backup reports the most recent etcd snapshots.
                minProperties: 1
                properties:
                  lastSnapshot:
                    description: lastSnapshot is the most recent snapshot, whether
                      or not it has been verified.
                    minProperties: 1
                    properties:
                      name:
                        description: name is the path of the snapshot in the volume
                          or bucket.
                        maxLength: 1024
                        minLength: 1
                        type: string
                      size:
                        anyOf:
                        - type: integer
                        - type: string
                        description: size is the size of the snapshot file.
                        pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                        x-kubernetes-int-or-string: true
                      time:
                        description: time is when the snapshot was taken.
                        format: date-time
                        type: string
                    type: object
                  lastVerified:
                    description: lastVerified is the most recent snapshot that passed
                      a test restore.
                    minProperties: 1
                    properties:
                      name:
                        description: name is the path of the snapshot in the volume
                          or bucket.
                        maxLength: 1024
                        minLength: 1
                        type: string
                      size:
                        anyOf:
                        - type: integer
                        - type: string
                        description: size is the size of the snapshot file.
                        pattern: ^(\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\+|-)?(([0-9]+(\.[0-9]*)?)|(\.[0-9]+))))?$
                        x-kubernetes-int-or-string: true
                      time:
                        description: time is when the snapshot was taken.
                        format: date-time
                        type: string
                    type: object
                  location:
                    description: location is the name of the PersistentVolumeClaim
                      or the URL of the bucket that stores the snapshots.
                    maxLength: 1024
                    minLength: 1
                    type: string
                  nextScheduleTime:
                    description: |-
                      nextScheduleTime is when the next scheduled backup or its retry is due, including the cluster's offset. It is in the
                      past while that backup is waiting or running.
                    format: date-time
                    type: string
                  unverifiedSince:
                    description: |-
                      unverifiedSince is the time when the first backup after the last verified snapshot was due. It is omitted if no
                      backup is outstanding.
                    format: date-time
                    type: string
                type: object
              certificatesExpiryDate:
                description: |-
                  certificatesExpiryDate is the earliest expiry time of the certificates in use. The provider renews leaf certificates
                  automatically before they expire.
                format: date-time
                type: string
              conditions:
                description: conditions report the current state of the control plane
                  and its components.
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
              externalManagedControlPlane:
                description: externalManagedControlPlane is always true. It indicates
                  to Cluster API that the control plane has no Machines or Nodes.
                type: boolean
              initialization:
                description: initialization reports the progress of the initial provisioning.
                minProperties: 1
                properties:
                  controlPlaneInitialized:
                    description: |-
                      controlPlaneInitialized is true once the API server has responded through the control plane endpoint. It is never
                      reset.
                    type: boolean
                  provisioned:
                    description: provisioned is true once a control plane that is
                      also the infrastructureRef of its Cluster is initialized.
                    type: boolean
                type: object
              observedGeneration:
                description: observedGeneration is the generation of the spec that
                  this status was computed from.
                format: int64
                minimum: 1
                type: integer
              readyReplicas:
                description: readyReplicas is the number of control plane pods with
                  a ready API server.
                format: int32
                minimum: 0
                type: integer
              replicas:
                description: replicas is the number of control plane pods that exist.
                format: int32
                minimum: 0
                type: integer
              selector:
                description: selector is the label selector for the control plane
                  pods, in string form, for the scale subresource.
                maxLength: 4096
                minLength: 1
                type: string
              shard:
                description: shard is the --watch-filter of the manager that reconciles
                  this control plane. It is empty for the default manager.
                maxLength: 63
                minLength: 1
                type: string
              upToDateReplicas:
                description: upToDateReplicas is the number of control plane pods
                  that match the current spec.
                format: int32
                minimum: 0
                type: integer
              version:
                description: version is the oldest running k0s version, in the format
                  of spec.version.
                maxLength: 256
                minLength: 1
                type: string
              versions:
                description: versions lists the running k0s versions, oldest first,
                  in the format of spec.version.
                items:
                  description: StatusVersion groups version-related status information.
                  properties:
                    replicas:
                      description: replicas is the number of replicas at this version.
                      format: int32
                      minimum: 1
                      type: integer
                    version:
                      description: version is the Kubernetes version.
                      maxLength: 256
                      minLength: 1
                      type: string
                  required:
                  - version
                  type: object
                maxItems: 100
                minItems: 1
                type: array
                x-kubernetes-list-map-keys:
                - version
                x-kubernetes-list-type: map
            type: object
        required:
        - spec
        type: object
    served: true
    storage: true
    subresources:
      scale:
        labelSelectorPath: .status.selector
        specReplicasPath: .spec.replicas
        statusReplicasPath: .status.replicas
      status: {}
