---
apiVersion: v1
data:
  cluster-uid: cluster
kind: ConfigMap
metadata:
  finalizers:
  - k0smotron.io/data
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    k0smotron.io/role: remote-host
  name: tiger-remote-host
  namespace: zoo
