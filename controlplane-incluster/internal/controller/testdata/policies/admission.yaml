# SPDX-License-Identifier: Apache-2.0
# Common policies, also used by the end-to-end tests. Namespace labels with the names of the policies enable them.
# Further labels select the mutations, and the label "templates" extends them to workloads, like Kyverno's autogen.
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata: {name: mutations}
spec: {policyName: mutations}
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata: {name: mutations}
spec:
  reinvocationPolicy: Never
  matchConstraints:
    namespaceSelector: {matchExpressions: [{key: mutations, operator: Exists}]}
    resourceRules:
    - {apiGroups: ["", batch], apiVersions: [v1], operations: [CREATE], resources: [pods, jobs]}
    - {apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [deployments, statefulsets]}
  variables:
  - {name: pod, expression: "has(object.spec.template) ? object.spec.template : object"}
  - {name: containers, expression: "[] + variables.pod.spec.containers"}
  - {name: initContainers, expression: "variables.pod.spec.?initContainers.orValue([])"}
  - {name: root, expression: "has(object.spec.template) ? '/spec/template' : ''"}
  - name: enabled
    expression: "namespaceObject.metadata.labels.filter(k, variables.root == '' || 'templates' in namespaceObject.metadata.labels)"
  mutations:
  - patchType: JSONPatch
    jsonPatch:
      expression: |
        !('mutations' in variables.enabled) ? [] :
        [JSONPatch{op: 'add', path: variables.root + '/metadata/labels/mutated', value: 'true'}]
  - patchType: JSONPatch
    jsonPatch:
      expression: |
        !('digests' in variables.enabled) ? [] :
        variables.containers.transformList(i, c, !c.image.contains('@') && !c.name.startsWith('mesh'), JSONPatch{
          op: 'add', path: variables.root + '/spec/containers/' + string(i) + '/image',
          value: 'mirror.example.org/' + c.image.replace(':', '-') + '@sha256:0000000000000000000000000000000000000000000000000000000000000000'}) +
        variables.initContainers.transformList(i, c, !c.image.contains('@') && !c.name.startsWith('mesh'), JSONPatch{
          op: 'add', path: variables.root + '/spec/initContainers/' + string(i) + '/image',
          value: 'mirror.example.org/' + c.image.replace(':', '-') + '@sha256:0000000000000000000000000000000000000000000000000000000000000000'})
  - patchType: JSONPatch
    jsonPatch:
      expression: |
        !('messages' in variables.enabled) ? [] :
        variables.containers.transformList(i, c, true, JSONPatch{
          op: 'add', path: variables.root + '/spec/containers/' + string(i) + '/terminationMessagePolicy', value: 'File'}) +
        variables.initContainers.transformList(i, c, true, JSONPatch{
          op: 'add', path: variables.root + '/spec/initContainers/' + string(i) + '/terminationMessagePolicy', value: 'File'})
  - patchType: JSONPatch
    jsonPatch:
      expression: |
        !('probes' in variables.enabled) ? [] :
        variables.containers.transformList(i, c, has(c.readinessProbe), JSONPatch{
          op: 'add', path: variables.root + '/spec/containers/' + string(i) + '/readinessProbe/timeoutSeconds', value: 9})
  - patchType: JSONPatch
    jsonPatch:
      expression: |
        !('resources' in variables.enabled) ? [] :
        variables.containers.transformList(i, c, c.?resources.?requests.hasValue(), JSONPatch{
          op: 'add', path: variables.root + '/spec/containers/' + string(i) + '/resources/requests/cpu', value: '20m'}) +
        variables.initContainers.transformList(i, c, c.?resources.?requests.hasValue(), JSONPatch{
          op: 'add', path: variables.root + '/spec/initContainers/' + string(i) + '/resources/requests/cpu', value: '20m'})
  - patchType: JSONPatch
    jsonPatch:
      expression: |
        !('env' in variables.enabled) ? [] :
        variables.containers.transformList(i, c, has(c.env) && !c.env.exists(e, e.name == 'TZ'), JSONPatch{
          op: 'add', path: variables.root + '/spec/containers/' + string(i) + '/env/0',
          value: {'name': 'TZ', 'value': 'UTC'}}) +
        variables.initContainers.transformList(i, c, has(c.env) && !c.env.exists(e, e.name == 'TZ'), JSONPatch{
          op: 'add', path: variables.root + '/spec/initContainers/' + string(i) + '/env/0',
          value: {'name': 'TZ', 'value': 'UTC'}})
  - patchType: JSONPatch
    jsonPatch:
      expression: |
        !('annotations' in variables.enabled) ? [] :
        [JSONPatch{op: 'add', path: variables.root + '/metadata/annotations', value: {'replaced': 'true'}}]
  - patchType: JSONPatch
    jsonPatch:
      expression: |
        !('tolerations' in variables.enabled) ? [] :
        [JSONPatch{op: 'add', path: variables.root + '/spec/tolerations', value: [{'key': 'tenant', 'operator': 'Exists'}]}]
  - patchType: JSONPatch
    jsonPatch:
      expression: |
        !('sidecars' in variables.enabled) ? [] :
        variables.containers.exists(c, c.name == 'mesh-first') ? [] :
        (size(variables.initContainers) > 0 ? [] : [JSONPatch{op: 'add', path: variables.root + '/spec/initContainers', value: []}]) +
        [['containers/0', 'mesh-first'], ['containers/-', 'mesh-last']].map(at, JSONPatch{
          op: 'add', path: variables.root + '/spec/' + at[0], value: {'name': at[1], 'image': 'lab.k0smotron.io/pause:v1'}}) +
        [['initContainers/0', 'mesh-init-first'], ['initContainers/-', 'mesh-init-last']].map(at, JSONPatch{
          op: 'add', path: variables.root + '/spec/' + at[0],
          value: {'name': at[1], 'image': 'lab.k0smotron.io/pause:v1', 'restartPolicy': 'Always'}}) +
        [JSONPatch{op: 'add', path: variables.root + '/spec/volumes/0', value: {'name': 'mesh'}}]
  - patchType: JSONPatch
    jsonPatch:
      expression: |
        !('ttl' in variables.enabled) ? [] :
        request.kind.kind != 'Job' ? [] : [JSONPatch{op: 'add', path: '/spec/ttlSecondsAfterFinished', value: 0}]
  - patchType: JSONPatch
    jsonPatch:
      expression: |
        !('claims' in variables.enabled) ? [] :
        request.kind.kind != 'StatefulSet' || request.operation != 'CREATE' ? [] : [
          JSONPatch{op: 'add', path: '/spec/volumeClaimTemplates/0/metadata/labels/billing', value: 'tenant'},
          JSONPatch{op: 'add', path: '/spec/volumeClaimTemplates/0/spec/resources/requests/storage', value: '6Gi'}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: requirements}
spec: {policyName: requirements, validationActions: [Deny]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: requirements}
spec:
  matchConstraints:
    namespaceSelector: {matchExpressions: [{key: requirements, operator: Exists}]}
    resourceRules:
    - {apiGroups: ["", batch], apiVersions: [v1], operations: [CREATE], resources: [pods, jobs]}
    - {apiGroups: [apps], apiVersions: [v1], operations: [CREATE, UPDATE], resources: [deployments, statefulsets]}
  variables:
  - {name: pod, expression: "has(object.spec.template) ? object.spec.template : object"}
  - {name: containers, expression: "[] + variables.pod.spec.containers"}
  - {name: initContainers, expression: "variables.pod.spec.?initContainers.orValue([])"}
  - {name: all, expression: "(variables.containers + variables.initContainers).filter(c, !c.name.startsWith('mesh'))"}
  validations:
  - message: the label team is required
    expression: object.metadata.?labels.?team.hasValue() && variables.pod.metadata.?labels.?team.hasValue()
  - message: the registry is not allowed
    expression: variables.all.all(c, c.image.matches('^(mirror|registry)[.]example[.]org/'))
  - message: requests and limits are required
    expression: variables.all.all(c, ['cpu', 'memory'].all(r, c.resources.?requests[?r].hasValue() && c.resources.?limits[?r].hasValue()))
  - message: probes are required
    expression: variables.containers.all(c, c.name.startsWith('mesh') || has(c.livenessProbe) && has(c.readinessProbe))
  - message: a read-only root file system is required
    expression: variables.all.all(c, c.securityContext.readOnlyRootFilesystem)
  - message: capabilities must be dropped
    expression: variables.all.all(c, 'ALL' in c.securityContext.capabilities.drop && !c.securityContext.allowPrivilegeEscalation)
  - message: seccomp is required
    expression: variables.pod.spec.securityContext.seccompProfile.type == 'RuntimeDefault'
  - message: tokens must not be mounted
    expression: "!variables.pod.spec.automountServiceAccountToken"
  - message: emptyDir volumes require a sizeLimit
    expression: variables.pod.spec.volumes.all(v, v.name == 'mesh' || !has(v.emptyDir) || has(v.emptyDir.sizeLimit))
  - message: containers must not run as root
    expression: |
      variables.pod.metadata.labels['k0smotron.io/role'] in ['controlplane', 'backup'] ||
      variables.pod.spec.securityContext.runAsNonRoot && variables.all.all(c, c.securityContext.?runAsNonRoot.orValue(true))
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: freeze}
spec: {policyName: freeze, validationActions: [Deny]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: freeze}
spec:
  matchConstraints:
    namespaceSelector: {matchExpressions: [{key: freeze, operator: Exists}]}
    resourceRules:
    - {apiGroups: ["*"], apiVersions: [v1], operations: [CREATE, UPDATE], resources: ["*"], scope: Namespaced}
  validations:
  - message: this resource is frozen
    expression: request.resource.resource != namespaceObject.metadata.labels.freeze && request.resource.resource != 'podtemplates'
