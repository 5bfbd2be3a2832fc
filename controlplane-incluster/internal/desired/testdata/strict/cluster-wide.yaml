apiVersion: k0s.k0sproject.io/v1beta1
kind: ClusterConfig
metadata:
  name: k0s
  namespace: kube-system
spec:
  konnectivity:
    agentPort: 8132
    externalAddress: 10.96.0.20:8132
  scheduler:
    extraArgs:
      v: "2"
