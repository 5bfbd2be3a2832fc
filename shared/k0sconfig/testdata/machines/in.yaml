# SPDX-License-Identifier: Apache-2.0
# Controllers on Machines, with a k0s-managed etcd and user-provided etcd settings.
inputs:
  version: v1.36.3
  api: {externalHost: api.demo.example.com, externalPort: 443}
  podCIDRs: [192.168.0.0/16]
  serviceDomain: demo.local
user:
  apiVersion: k0s.k0sproject.io/v1beta1
  kind: ClusterConfig
  spec:
    api:
      port: 7443
      ca: {certificatesExpireAfter: 4380h}
    storage:
      type: etcd
      etcd:
        extraArgs: {quota-backend-bytes: "8589934592"}
    installConfig:
      users: {etcdUser: etcd}
    network:
      provider: calico
      podCIDR: 192.168.0.0/16
      calico: {mode: vxlan}
      nodeLocalLoadBalancing: {enabled: false}
      controlPlaneLoadBalancing: {enabled: false}
    konnectivity:
      adminPort: 9133
    featureGates:
      - name: SomeGate
        enabled: true
        components: [kube-apiserver, kubelet]
    extensions:
      helm:
        charts:
          - {name: nginx, chartname: ingress/nginx, version: 1.2.3, namespace: web, order: 1}
