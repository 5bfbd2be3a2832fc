# An empty spec. The version defaults to the Machine's version.
machine: {name: workers-x7k2p, version: v1.36.3}
join:
  url: https://10.0.0.10:6443
spec: {}
