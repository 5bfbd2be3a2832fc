---
apiVersion: v1
data:
  machine: tiger-a
  machine-uid: machine-uid
kind: ConfigMap
metadata:
  labels:
    cluster.x-k8s.io/cluster-name: tiger
  name: tiger-k0s-init
  namespace: default
  ownerReferences:
  - apiVersion: cluster.x-k8s.io/v1beta2
    kind: Cluster
    name: tiger
    uid: ""
