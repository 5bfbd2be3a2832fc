# SPDX-License-Identifier: Apache-2.0
#
# Permissions in the manager's own namespace: leader election, reserving host names, and reading its own pod to find the
# image for the init containers and sidecars of control plane pods.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: own-namespace-role
  namespace: system
rules:
- apiGroups: [coordination.k8s.io]
  resources: [leases]
  verbs: [get, list, create, update, patch, delete]
- apiGroups: [""]
  resources: [events]
  verbs: [create, patch]
- apiGroups: [events.k8s.io]
  resources: [events]
  verbs: [create, patch]
- apiGroups: [""]
  resources: [pods]
  verbs: [get]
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
