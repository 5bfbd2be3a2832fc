---
apiVersion: v1
data:
  expiration: MjAzMC0wMS0wMVQxMjoxNTowMFo=
  role: d29ya2Vy
  token-id: YmJiYmJi
  token-secret: YmJiYmJiYmJiYmJiYmJiYg==
kind: Secret
metadata:
  labels:
    cluster.x-k8s.io/cluster-name: tiger
  name: worker-1-token
  namespace: default
  ownerReferences:
  - apiVersion: cluster.x-k8s.io/v1beta2
    blockOwnerDeletion: true
    controller: true
    kind: Machine
    name: worker-1
    uid: config-uid
  resourceVersion: "1"
type: cluster.x-k8s.io/secret
