# The first controller receives all certificates and no token.
kind: K0sControllerConfig
machine: {name: tiger-x7k2p, version: v1.36.3}
spec:
  role: First
  k0s:
    apiVersion: k0s.k0sproject.io/v1beta1
    kind: ClusterConfig
    spec:
      api: {externalAddress: 10.0.0.10, sans: [10.0.0.10]}
      network: {podCIDR: 10.244.0.0/16, serviceCIDR: 10.96.0.0/12, clusterDomain: cluster.local}
      storage: {etcd: {extraArgs: {max-learners: "5"}}}
