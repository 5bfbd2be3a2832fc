apiVersion: k0s.k0sproject.io/v1beta1
kind: ClusterConfig
metadata:
  name: k0s
spec:
  api:
    externalAddress: 10.213.0.17
    extraArgs:
      client-ca-file: /var/lib/k0s/pki/client-ca.crt
      egress-selector-config-file: /var/lib/k0s/pki/egress.conf
    port: 6443
    sans:
    - tiger-api
    - tiger-api.zoo
    - tiger-api.zoo.svc
    - uid.pod.k0smotron.invalid
  konnectivity:
    agentPort: 8132
    externalAddress: 10.213.0.17:8132
  storage:
    kine:
      dataSource: postgres://user:password@database:5432/tiger
      extraArgs:
        listen-address: unix:///run/k0s/kine/unverified.sock
    type: kine
