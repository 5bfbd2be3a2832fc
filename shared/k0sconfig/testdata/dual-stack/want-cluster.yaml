# SPDX-License-Identifier: Apache-2.0
apiVersion: k0s.k0sproject.io/v1beta1
kind: ClusterConfig
metadata:
  name: k0s
  namespace: kube-system
spec:
  controllerManager:
    extraArgs:
      node-cidr-mask-size-ipv6: "64"
  network:
    calico:
      mode: bird
      mtu: 1400
    dualStack:
      IPv6podCIDR: fd00:10:244::/56
      IPv6serviceCIDR: fd00:10:96::/112
      enabled: true
    podCIDR: 10.244.0.0/16
    provider: calico
