apiVersion: k0s.k0sproject.io/v1beta1
kind: ClusterConfig
metadata:
  name: k0s
  namespace: kube-system
spec:
  konnectivity:
    agentPort: 8132
    externalAddress: konnectivity.example.org:443
