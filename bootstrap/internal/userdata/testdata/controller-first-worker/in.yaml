# A first controller that also runs a worker, with many fields set and values that need quoting.
kind: K0sControllerConfig
machine: {name: tiger-x7k2p, version: v1.36.3+k0s}
spec:
  role: First
  version: v1.36.3+k0s.2
  args:
  - --enable-worker
  - --no-taints
  - --labels=pool=control,a=
  - --kubelet-extra-args=--node-ip=10.0.0.1 --v=2
  - --data-dir=/data/k0s
  - --env=HTTPS_PROXY=http://user:p$$'"`\@proxy:3128
  files:
  - {path: /etc/motd, content: "plain\n"}
  preK0sCommands:
  - mount /dev/sdb /data/k0s/etcd
  postK0sCommands:
  - echo done > /tmp/post
  preInstalledK0s: true
  k0sInstallDir: /opt/bin
  k0s:
    apiVersion: k0s.k0sproject.io/v1beta1
    kind: ClusterConfig
    spec:
      api: {externalAddress: 10.0.0.10, sans: [10.0.0.10]}
      network: {podCIDR: 10.244.0.0/16, serviceCIDR: 10.96.0.0/12, clusterDomain: cluster.local}
      storage: {etcd: {extraArgs: {max-learners: "5"}}}
