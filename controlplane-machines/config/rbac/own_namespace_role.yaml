# SPDX-License-Identifier: Apache-2.0
#
# Permissions for leader election in the manager's own namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: own-namespace-role
  namespace: system
rules:
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get, create, update, patch]
- apiGroups: [""]
  resources: [events]
  verbs: [create, patch]
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: own-namespace-rolebinding
  namespace: system
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: own-namespace-role
subjects:
- kind: ServiceAccount
  name: manager
  namespace: system
