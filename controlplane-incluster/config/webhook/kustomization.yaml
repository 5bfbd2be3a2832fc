# SPDX-License-Identifier: Apache-2.0
resources:
- manifests.yaml
- service.yaml
configurations:
- kustomizeconfig.yaml
# Call the webhooks only for relevant changes, so that Cluster API can still update owner references, labels and finalizers
# while the manager is down. A rejected write would put its controllers into a backoff of many minutes.
patches:
- target: {kind: MutatingWebhookConfiguration}
  patch: |-
    - op: add
      path: /webhooks/0/matchConditions
      value:
      - name: version-has-no-v-prefix-or-endpoint-removed
        expression: >-
          has(object.spec) && (!object.spec.?version.orValue('').startsWith('v') || request.operation == 'UPDATE' &&
          has(oldObject.spec.controlPlaneEndpoint) && !has(object.spec.controlPlaneEndpoint))
- target: {kind: ValidatingWebhookConfiguration}
  patch: |-
    - op: add
      path: /webhooks/0/matchConditions
      value:
      - name: spec-or-request-changed
        expression: >-
          request.operation == 'CREATE' || object.spec != oldObject.spec ||
          ['k0smotron.io/move'].exists(key, object.metadata.?annotations[?key].hasValue() &&
          object.metadata.?annotations[?key] != oldObject.metadata.?annotations[?key])
    - op: test
      path: /webhooks/1/name
      value: validate.k0smotroncontrolplanetemplate.controlplane.cluster.x-k8s.io
    - op: add
      path: /webhooks/1/matchConditions
      value:
      - name: spec-changed
        expression: request.operation == 'CREATE' || object.spec != oldObject.spec
