# SPDX-License-Identifier: Apache-2.0
cluster:
  metadata: {name: tiger}
  spec:
    clusterNetwork:
      services: {cidrBlocks: [10.128.0.0/12]}
controlPlane:
  spec:
    version: v1.36.3+k0s.2
    isolation:
      mode: Strict
      allowedEgress:
      - {cidr: 0.0.0.0/0, except: [10.0.0.0/8], ports: [443]}
      - {toNamespace: audit}
    k0sConfig:
      spec:
        scheduler:
          extraArgs: {v: "2"}
clusterIP: 10.96.0.20
