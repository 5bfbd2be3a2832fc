# SPDX-License-Identifier: Apache-2.0
# Grants access to infrastructure providers outside the API group infrastructure.cluster.x-k8s.io.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: aggregated-role
aggregationRule:
  clusterRoleSelectors:
  - matchLabels:
      k0smotron.io/aggregate-to-controlplane-machines: "true"
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: aggregated-rolebinding
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: aggregated-role
subjects:
- kind: ServiceAccount
  name: manager
  namespace: system
