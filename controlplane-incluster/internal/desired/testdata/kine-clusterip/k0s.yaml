apiVersion: k0s.k0sproject.io/v1beta1
kind: ClusterConfig
metadata:
  name: k0s
spec:
  api:
    externalAddress: 10.213.0.17
    extraArgs:
      egress-selector-config-file: /var/lib/k0s/pki/egress.conf
    port: 6443
    sans:
    - tiger-api
    - tiger-api.zoo
    - tiger-api.zoo.svc
  konnectivity:
    agentPort: 8132
    externalAddress: 10.213.0.17:8132
  storage:
    kine:
      dataSource: postgres://user:password@database:5432/tiger
    type: kine
