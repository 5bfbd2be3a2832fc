# SPDX-License-Identifier: Apache-2.0
# ServiceAccounts and roles from the cert-manager v1.21.2 chart (`helm template cert-manager -n cert-manager`), except
# the roles for leader election, ACME and end users.
apiVersion: v1
kind: Namespace
metadata: {name: cert-manager}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: cert-manager-controller-issuers}
rules:
- {apiGroups: [cert-manager.io], resources: [issuers, issuers/status], verbs: [update, patch]}
- {apiGroups: [cert-manager.io], resources: [issuers], verbs: [get, list, watch]}
- {apiGroups: [''], resources: [secrets], verbs: [get, list, watch, create, update, delete]}
- {apiGroups: [''], resources: [events], verbs: [create, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: cert-manager-controller-clusterissuers}
rules:
- {apiGroups: [cert-manager.io], resources: [clusterissuers, clusterissuers/status], verbs: [update, patch]}
- {apiGroups: [cert-manager.io], resources: [clusterissuers], verbs: [get, list, watch]}
- {apiGroups: [''], resources: [secrets], verbs: [get, list, watch, create, update, delete]}
- {apiGroups: [''], resources: [events], verbs: [create, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: cert-manager-controller-certificates}
rules:
- apiGroups: [cert-manager.io]
  resources: [certificates, certificates/status, certificaterequests, certificaterequests/status]
  verbs: [update, patch]
- apiGroups: [cert-manager.io]
  resources: [certificates, certificaterequests, clusterissuers, issuers]
  verbs: [get, list, watch]
- {apiGroups: [cert-manager.io], resources: [certificates/finalizers, certificaterequests/finalizers], verbs: [update]}
- {apiGroups: [acme.cert-manager.io], resources: [orders], verbs: [create, delete, get, list, watch]}
- {apiGroups: [''], resources: [secrets], verbs: [get, list, watch, create, update, delete, patch]}
- {apiGroups: [''], resources: [events], verbs: [create, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: cert-manager-controller-ingress-shim}
rules:
- {apiGroups: [cert-manager.io], resources: [certificates, certificaterequests], verbs: [create, update, delete]}
- apiGroups: [cert-manager.io]
  resources: [certificates, certificaterequests, issuers, clusterissuers]
  verbs: [get, list, watch]
- {apiGroups: [networking.k8s.io], resources: [ingresses], verbs: [get, list, watch]}
- {apiGroups: [networking.k8s.io], resources: [ingresses/finalizers], verbs: [update]}
- {apiGroups: [gateway.networking.k8s.io], resources: [gateways, httproutes, listenersets], verbs: [get, list, watch]}
- apiGroups: [gateway.networking.k8s.io]
  resources: [gateways/finalizers, httproutes/finalizers, listenersets/finalizers]
  verbs: [update]
- {apiGroups: [''], resources: [events], verbs: [create, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: 'cert-manager-controller-approve:cert-manager-io'}
rules:
- apiGroups: [cert-manager.io]
  resources: [signers]
  verbs: [approve]
  resourceNames: [issuers.cert-manager.io/*, clusterissuers.cert-manager.io/*]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: cert-manager-controller-certificatesigningrequests}
rules:
- {apiGroups: [certificates.k8s.io], resources: [certificatesigningrequests], verbs: [get, list, watch, update]}
- {apiGroups: [certificates.k8s.io], resources: [certificatesigningrequests/status], verbs: [update, patch]}
- apiGroups: [certificates.k8s.io]
  resources: [signers]
  resourceNames: [issuers.cert-manager.io/*, clusterissuers.cert-manager.io/*]
  verbs: [sign]
- {apiGroups: [authorization.k8s.io], resources: [subjectaccessreviews], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: cert-manager-controller-issuers}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cert-manager-controller-issuers}
subjects:
- {name: cert-manager, namespace: cert-manager, kind: ServiceAccount}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: cert-manager-controller-clusterissuers}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cert-manager-controller-clusterissuers}
subjects:
- {name: cert-manager, namespace: cert-manager, kind: ServiceAccount}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: cert-manager-controller-certificates}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cert-manager-controller-certificates}
subjects:
- {name: cert-manager, namespace: cert-manager, kind: ServiceAccount}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: cert-manager-controller-ingress-shim}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cert-manager-controller-ingress-shim}
subjects:
- {name: cert-manager, namespace: cert-manager, kind: ServiceAccount}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: 'cert-manager-controller-approve:cert-manager-io'}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: 'cert-manager-controller-approve:cert-manager-io'}
subjects:
- {name: cert-manager, namespace: cert-manager, kind: ServiceAccount}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: cert-manager-controller-certificatesigningrequests}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cert-manager-controller-certificatesigningrequests}
subjects:
- {name: cert-manager, namespace: cert-manager, kind: ServiceAccount}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: cert-manager-cainjector}
rules:
- {apiGroups: [cert-manager.io], resources: [certificates], verbs: [get, list, watch]}
- {apiGroups: [''], resources: [secrets], verbs: [get, list, watch]}
- {apiGroups: [''], resources: [events], verbs: [get, create, update, patch]}
- apiGroups: [admissionregistration.k8s.io]
  resources: [validatingwebhookconfigurations, mutatingwebhookconfigurations]
  verbs: [get, list, watch, update, patch]
- {apiGroups: [apiregistration.k8s.io], resources: [apiservices], verbs: [get, list, watch, update, patch]}
- {apiGroups: [apiextensions.k8s.io], resources: [customresourcedefinitions], verbs: [get, list, watch, update, patch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: cert-manager-cainjector}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cert-manager-cainjector}
subjects:
- {name: cert-manager-cainjector, namespace: cert-manager, kind: ServiceAccount}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: cert-manager, namespace: cert-manager}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: cert-manager-cainjector, namespace: cert-manager}
