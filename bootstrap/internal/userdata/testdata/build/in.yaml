# As in a ClusterClass, the Machine specifies the version and the config specifies the build number.
machine: {name: workers-x7k2p, version: v1.36.3+k0s}
join:
  url: https://10.0.0.10:6443
spec: {k0sBuild: 2}
