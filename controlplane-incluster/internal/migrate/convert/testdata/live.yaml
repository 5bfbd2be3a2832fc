apiVersion: controlplane.cluster.x-k8s.io/v1beta2
kind: K0smotronControlPlane
metadata:
  name: shop-cp
  labels: {cluster.x-k8s.io/cluster-name: shop}
  annotations:
    k0smotron.io/conversion-dropped-service.annotations: '{"internal":"true"}'
    k0smotron.io/conversion-dropped-service.loadBalancerClass: example.com/lb
spec:
  version: v1.36.3-k0s.2
  service: {type: LoadBalancer}
  certificateRefs: [{type: ca, name: shop-ca}, {type: etcd-peer, name: shop-etcd-peer}]
  manifests: [{name: endpoint, configMap: {name: kmc-shop-endpoint}}, {name: own, configMap: {name: own}}]
  kubeconfigSecretMetadata: {}
  storage: {type: etcd, kine: {}, etcd: {image: "quay.io/k0sproject/etcd:v3.7.1", persistence: {size: "0"}}}
  k0sConfig:
    spec:
      api: {externalAddress: 192.0.2.1, port: 30443, sans: [kmc-shop-lb]}
      storage: {type: etcd, etcd: {externalCluster: {endpoints: ["https://kmc-shop-etcd:2379"]}}}
---
apiVersion: bootstrap.cluster.x-k8s.io/v1beta2
kind: K0sControllerConfig
metadata: {name: edge-abcde}
spec:
  version: v1.30.0+k0s.0
  args: [--config, /etc/k0s.yaml]
  tunneling: {enabled: false, mode: tunnel}
  files: [{path: /a, permissions: "0644", content: "  indented\n"}]
