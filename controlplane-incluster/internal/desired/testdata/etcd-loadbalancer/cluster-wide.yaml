apiVersion: k0s.k0sproject.io/v1beta1
kind: ClusterConfig
metadata:
  name: k0s
  namespace: kube-system
spec:
  konnectivity:
    agentPort: 8132
    externalAddress: 10.211.0.200:30132
  network:
    kubeProxy:
      disabled: true
    podCIDR: 10.240.0.0/16
    provider: custom
  telemetry:
    enabled: false
