# SPDX-License-Identifier: Apache-2.0
# Dual-stack with IPv6 first. k0s requires the Calico mode in k0s.yaml.
inputs:
  version: v1.36.3
  api: {externalHost: "fd00::10", externalPort: 6444, port: 6443}
  podCIDRs: ["fd00:10:244::/56", 10.244.0.0/16]
  serviceCIDRs: ["fd00:10:96::/112", 10.96.0.0/16]
user:
  spec:
    network:
      provider: calico
      calico: {mode: bird, mtu: 1400}
      dualStack: {enabled: true}
