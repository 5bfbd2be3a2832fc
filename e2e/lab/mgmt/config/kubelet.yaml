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
resolvConf: {{.Config}}/resolv.conf
containerRuntimeEndpoint: unix://{{.ContainerdSocket}}
cgroupDriver: cgroupfs
cgroupRoot: {{.CgroupRoot}}
cgroupsPerQOS: true
enforceNodeAllocatable: []
# Support hosts with cgroup v1, swap or little free disk space.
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
# Scenarios kill managers repeatedly. The default backoff starts at 10 s and doubles with each restart.
crashLoopBackOff: {maxContainerRestartPeriod: 1s}
nodeStatusUpdateFrequency: 10s
# Tests start many pods concurrently and wait for all of them.
serializeImagePulls: false
syncFrequency: 10s
