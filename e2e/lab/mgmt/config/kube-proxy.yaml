# SPDX-License-Identifier: Apache-2.0
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
mode: iptables
bindAddress: {{.MgmtIP}}
healthzBindAddress: 127.0.0.1:10256
metricsBindAddress: 127.0.0.1:10249
clusterCIDR: {{.PodCIDR}}
clientConnection: {kubeconfig: {{.Config}}/kube-proxy.kubeconfig}
hostnameOverride: {{.NodeName}}
oomScoreAdj: 0
# Do not change the conntrack sysctls, which affect the whole host.
conntrack: {maxPerCore: 0, min: 0, tcpEstablishedTimeout: 0s, tcpCloseWaitTimeout: 0s}
iptables: {minSyncPeriod: 0s}
