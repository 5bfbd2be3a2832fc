# SPDX-License-Identifier: Apache-2.0
resources:
- manifests.yaml
- service.yaml
configurations:
- kustomizeconfig.yaml
# Call the webhooks only for relevant changes, so that Cluster API can update owners, labels and finalizers while the
# manager is down. A rejected write would make Cluster API back off for many minutes.
patches:
- target: {kind: MutatingWebhookConfiguration}
  patch: |-
    - op: add
      path: /webhooks/0/matchConditions
      value:
      - name: spec-or-default-is-new
        expression: >-
          request.operation == 'CREATE' || !has(object.spec) || object.spec != oldObject.spec ||
          object.metadata.?annotations[?'k0smotron.io/konnectivity-default'] !=
          oldObject.metadata.?annotations[?'k0smotron.io/konnectivity-default']
- target: {kind: ValidatingWebhookConfiguration}
  patch: |-
    - op: test
      path: /webhooks/0/name
      value: scale.k0scontrolplane.controlplane.cluster.x-k8s.io
    - op: add
      path: /webhooks/0/matchConditions
      value:
      - name: replicas-are-even
        expression: "!has(object.spec.replicas) || object.spec.replicas % 2 == 0"
    - op: test
      path: /webhooks/1/name
      value: validate.k0scontrolplane.controlplane.cluster.x-k8s.io
    - op: add
      path: /webhooks/1/matchConditions
      value:
      - name: spec-is-new-or-deleted
        expression: request.operation != 'UPDATE' || object.spec != oldObject.spec
    - op: test
      path: /webhooks/2/name
      value: validate.k0scontrolplanetemplate.controlplane.cluster.x-k8s.io
    - op: add
      path: /webhooks/2/matchConditions
      value:
      - name: spec-is-new
        expression: request.operation == 'CREATE' || object.spec != oldObject.spec
