# SPDX-License-Identifier: Apache-2.0
#
# The optional extension for in-place updates of workers. Its objects have no provider label, because `clusterctl upgrade`
# would delete them.
namespace: k0smotron-bootstrap
namePrefix: k0smotron-bootstrap-in-place-
labels:
- pairs:
    app.kubernetes.io/name: k0smotron-bootstrap-in-place
resources:
- ../manager
- rbac.yaml
- extension.yaml
patches:
- path: manager_patch.yaml
- target: {kind: Namespace}
  patch: |
    $patch: delete
    apiVersion: v1
    kind: Namespace
    metadata: {name: system}
# kustomize treats all custom resources as namespaced.
transformers:
- |
  apiVersion: builtin
  kind: PatchTransformer
  metadata: {name: cluster-scoped}
  target: {kind: ExtensionConfig}
  patch: '[{"op": "remove", "path": "/metadata/namespace"}]'
