---
apiVersion: v1
kind: ConfigMap
metadata:
  annotations:
    k0smotron.io/cluster-uid: cluster
  finalizers:
  - k0smotron.io/data
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    k0smotron.io/role: remote-host
  name: tiger-remote-host
  namespace: zoo
