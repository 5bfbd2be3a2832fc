# The official release, pinned with user-provided checksums.
machine: {name: workers-x7k2p}
join: {url: "https://10.0.0.10:6443"}
spec:
  version: v1.35.7+k0s.0
  downloadOptions:
    checksums:
    - {arch: amd64, sha256: "1111111111111111111111111111111111111111111111111111111111111111"}
