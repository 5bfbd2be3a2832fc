# A custom download without a checksum is not verified.
machine: {name: workers-x7k2p, version: v1.36.3+k0s.1}
join: {url: "https://10.0.0.10:6443"}
spec:
  downloadURL: http://10.211.0.1:8480/k0s-{version}-{arch}
