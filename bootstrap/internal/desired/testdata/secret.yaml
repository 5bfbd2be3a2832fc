---
apiVersion: v1
data:
  format: Y2xvdWQtY29uZmln
  value: I2Nsb3VkLWNvbmZpZwo=
kind: Secret
metadata:
  annotations:
    note: hello
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    clusterctl.cluster.x-k8s.io/move: ""
    team: blue
  name: workers-x7k2p
  namespace: default
type: cluster.x-k8s.io/secret
