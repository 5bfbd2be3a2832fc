# SPDX-License-Identifier: Apache-2.0
apiVersion: v1
kind: ServiceAccount
metadata:
  name: manager
  namespace: system
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: manager-role
rules:
- apiGroups: [infrastructure.cluster.x-k8s.io]
  resources: [labclusters, labmachines, labmachinepools]
  verbs: [get, list, watch, update, patch]
- apiGroups: [infrastructure.cluster.x-k8s.io]
  resources: [labclusters/status, labmachines/status, labmachinepools/status]
  verbs: [update, patch]
- apiGroups: [cluster.x-k8s.io]
  resources: [clusters, machines, machinepools]
  verbs: [get, list, watch]
# Bootstrap data Secrets are read by name and are not cached.
- apiGroups: [""]
  resources: [secrets]
  verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: manager-rolebinding
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: manager-role
subjects:
- kind: ServiceAccount
  name: manager
  namespace: system
