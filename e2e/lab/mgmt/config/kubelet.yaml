# SPDX-License-Identifier: Apache-2.0
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
address: {{.MgmtIP}}
healthzBindAddress: 127.0.0.1
authentication:
  anonymous: {enabled: false}
  webhook: {enabled: true}
  x509: {clientCAFile: {{.CAFile}}}
authorization: {mode: Webhook}
tlsCertFile: {{.PKI}}/kubelet-server.crt
tlsPrivateKeyFile: {{.PKI}}/kubelet-server.key
clusterDNS: [{{.DNSServiceIP}}]
clusterDomain: {{.ClusterDomain}}
containerRuntimeEndpoint: unix://{{.ContainerdSocket}}
cgroupDriver: cgroupfs
cgroupRoot: {{.CgroupRoot}}
cgroupsPerQOS: true
enforceNodeAllocatable: []
# Hosts of either cgroup version, with swap and with little disk left are all fine for a lab.
failCgroupV1: false
failSwapOn: false
evictionHard: {}
imageGCHighThresholdPercent: 100
oomScoreAdj: 0
maxPods: 250
podLogsDir: /var/log/pods
volumePluginDir: {{.State}}/kubelet/volume-plugins
registerWithTaints: []
shutdownGracePeriod: 0s
# Scenarios kill managers many times. By default a container waits 10 s before its first restart, and then twice as long
# each time.
crashLoopBackOff: {maxContainerRestartPeriod: 1s}
nodeStatusUpdateFrequency: 10s
# A lab starts many pods at once and waits for each.
serializeImagePulls: false
syncFrequency: 10s
