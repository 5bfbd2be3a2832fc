# SPDX-License-Identifier: Apache-2.0
# Generated from config/default by `make chart`. Do not edit.
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  labels:
    cluster.x-k8s.io/provider: bootstrap-k0smotron
  name: k0smotron-bootstrap-manager-rolebinding
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: k0smotron-bootstrap-manager-role
subjects:
- kind: ServiceAccount
  name: k0smotron-bootstrap-manager
  namespace: {{ .Values.namespace | quote }}
