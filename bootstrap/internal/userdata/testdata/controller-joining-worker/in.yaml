# A joining controller that also runs a worker.
kind: K0sControllerConfig
machine: {name: tiger-9rcq4, version: v1.36.3}
join: {url: "https://[fd00::11]:9443"}
spec:
  role: Joining
  args: [--enable-worker]
  k0s:
    apiVersion: k0s.k0sproject.io/v1beta1
    kind: ClusterConfig
    spec:
      api: {externalAddress: 10.0.0.10, sans: [10.0.0.10]}
      network: {podCIDR: 10.244.0.0/16, serviceCIDR: 10.96.0.0/12, clusterDomain: cluster.local}
      storage: {etcd: {extraArgs: {max-learners: "5"}}}
