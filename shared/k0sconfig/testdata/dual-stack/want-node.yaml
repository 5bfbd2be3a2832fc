# SPDX-License-Identifier: Apache-2.0
apiVersion: k0s.k0sproject.io/v1beta1
kind: ClusterConfig
metadata:
  name: k0s
spec:
  api:
    externalAddress: '[fd00::10]:6444'
    port: 6443
  controllerManager:
    extraArgs:
      node-cidr-mask-size-ipv6: "64"
  network:
    calico:
      mode: bird
    dualStack:
      IPv6podCIDR: fd00:10:244::/56
      IPv6serviceCIDR: fd00:10:96::/112
      enabled: true
    podCIDR: 10.244.0.0/16
    primaryAddressFamily: IPv6
    provider: calico
    serviceCIDR: 10.96.0.0/16
