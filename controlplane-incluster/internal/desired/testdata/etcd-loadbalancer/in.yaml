# Managed etcd behind a load balancer, with the k0s build selected by the image tag.
cluster:
  metadata: {name: tiger}
  spec:
    clusterNetwork:
      pods: {cidrBlocks: [10.240.0.0/16]}
      services: {cidrBlocks: [10.100.0.0/16]}
      serviceDomain: jungle.local
controlPlane:
  metadata: {name: tiger}
  spec:
    version: v1.36.3+k0s
    image: ghcr.io/k0sproject/k0s:v1.36.3-k0s.2
    service:
      type: LoadBalancer
      annotations: {example.org/pool: cages}
      loadBalancerClass: example.org/balancer
    k0sConfig:
      apiVersion: k0s.k0sproject.io/v1beta1
      kind: ClusterConfig
      spec:
        api: {extraArgs: {audit-log-path: "-"}}
        network: {provider: custom, kubeProxy: {disabled: true}}
        telemetry: {enabled: false}
    backup: {bucket: {url: "s3://backups?region=eu-central-1", secretName: backups}, schedule: "@daily"}
    restoreFrom: {bucket: {url: gs://other, secretName: backups}, snapshot: lion/20261220T101500Z-48213.db}
    controlPlaneFlags: ["--disable-components=metrics-server,coredns", --logging=kube-apiserver=2]
serviceStatus: {loadBalancer: {ingress: [{ip: 10.211.0.200}]}}
clusterIP: 10.213.0.17
