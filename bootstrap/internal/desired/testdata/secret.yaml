---
apiVersion: v1
data:
  format: Y2xvdWQtY29uZmln
  value: I2Nsb3VkLWNvbmZpZwo=
kind: Secret
metadata:
  annotations:
    k0smotron.io/issuance: '{"v":1,"specHash":"1-5500a28654410bf1205ce23f3b091bfec412e72ab2ac2ff1a29755dcfd65eda7"}'
    note: hello
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    clusterctl.cluster.x-k8s.io/move: ""
    team: blue
  name: workers-x7k2p
  namespace: default
type: cluster.x-k8s.io/secret
