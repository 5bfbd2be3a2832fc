# SPDX-License-Identifier: Apache-2.0
#
# The permissions that spec.remoteHostCluster requires on the host cluster. Apply this file in the namespace that has the
# same name as the namespace of the control planes.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: k0smotron-host
rules:
- apiGroups: [""]
  resources: [configmaps, persistentvolumeclaims, secrets, services]
  verbs: [get, list, watch, create, patch, delete]
# Required to set owner references if the OwnerReferencesPermissionEnforcement admission plugin is enabled.
- apiGroups: [""]
  resources: [configmaps/finalizers]
  verbs: [update]
- apiGroups: [apps]
  resources: [deployments, statefulsets]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [networking.k8s.io]
  resources: [ingresses, networkpolicies]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [policy]
  resources: [poddisruptionbudgets]
  verbs: [get, list, watch, create, patch, delete]
- apiGroups: [gateway.networking.k8s.io]
  resources: [tlsroutes]
  verbs: [get, create, patch, delete]
- apiGroups: [batch]
  resources: [jobs]
  verbs: [get, create, delete]
- apiGroups: [""]
  resources: [pods]
  verbs: [get, list, watch]
# To read the status of etcd and change its members.
- apiGroups: [""]
  resources: [pods/portforward]
  verbs: [get, create]
# To report why a pod does not start.
- apiGroups: [""]
  resources: [pods/log]
  verbs: [get]
- apiGroups: [""]
  resources: [events]
  verbs: [list]
