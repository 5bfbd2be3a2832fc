# SPDX-License-Identifier: Apache-2.0
# A hosted control plane behind a LoadBalancer Service, with a provider-managed etcd.
inputs:
  version: v1.36.3+k0s.2
  api: {externalHost: 10.211.0.200, externalPort: 6443, port: 6443}
  konnectivity: {externalHost: 10.211.0.200, externalPort: 8132, port: 8132}
  sans: [demo-api.default.svc, demo-api.default, 10.211.0.200]
  podCIDRs: [10.244.0.0/16]
  serviceCIDRs: [10.96.0.0/12]
  serviceDomain: cluster.local
  storage:
    externalEtcd:
      endpoints: ["https://demo-etcd-0.demo-etcd.default.svc:2379"]
      prefix: /demo
      caFile: /var/lib/k0s/pki/etcd-external/ca.crt
      clientCertFile: /var/lib/k0s/pki/etcd-external/client.crt
      clientKeyFile: /var/lib/k0s/pki/etcd-external/client.key
  apiServerExtraArgs:
    authentication-config: /etc/k0s/authentication.yaml
user:
  apiVersion: k0s.k0sproject.io/v1beta1
  kind: ClusterConfig
  metadata: {name: k0s}
  spec:
    api:
      sans: [api.example.com, 10.211.0.200]
      extraArgs:
        audit-log-maxage: "30"
    controllerManager:
      extraArgs:
        node-cidr-mask-size: "25"
    network:
      provider: custom
      kubeProxy:
        mode: nftables
    telemetry:
      enabled: false
    images:
      repository: registry.example.com
    workerProfiles:
      - name: large
        values:
          maxPods: 250
          evictionHard: null
