# SPDX-License-Identifier: Apache-2.0

api:
  nodeLocal: true
  valid:
  - {sans: [api.example.com., "fd00::1"]}
  - {extraArgs: {event-ttl: 2h}, ca: {certificatesExpireAfter: 720h}}
  invalid:
  - {sans: ["*.example.com"]}
  - {sans: ["api.example.com:6443"]}
  - {sans: [a..b]}
  - {externalAddress: 0.0.0.0}
  - {port: 70000}
  - {ca: {expiresAfter: 10y}}
  - {extraArgs: {profiling: true}}
  unusable:
  - {san: [api.example.com]}
  - {extraArgs: {--event-ttl: 2h}}
  - {port: 9443}
controllerManager:
  clusterWide: true
  valid:
  - {extraArgs: {node-cidr-mask-size: "25"}}
  - {extraArgs: {node-monitor-period: 10s}}
  invalid:
  - {extraArgs: [--v=2]}
  unusable:
  - {extraArgs: {node-cidr-mask-size: "8"}}
  - {rawArgs: [--node-cidr-mask-size-ipv4, "25"]}
scheduler:
  clusterWide: true
  valid:
  - {extraArgs: {v: "2"}}
  - {extraArgs: {kube-api-qps: "60"}}
  invalid:
  - {rawArgs: --v=2}
  - {args: {}}
extensions:
  clusterWide: true
  valid:
  - {helm: {charts: [{name: a, chartname: "oci://example.com/a", namespace: default, timeout: 5m}]}}
  - {helm: {repositories: [{name: a, url: "https://example.com"}]}}
  invalid:
  - {helm: {charts: [{name: a, chartname: a/a}]}}
  - {helm: {charts: [{name: My_App, chartname: a/a, namespace: a}]}}
  - {helm: {charts: [{name: a, chartname: a/a, namespace: a, values: {replicas: 2}}]}}
  - {helm: {charts: [{name: a, chartname: a/a, namespace: a, timeout: soon}]}}
  - {helm: {repositories: [{name: a}]}}
  unusable:
  - {helm: {charts: [{name: a, chartName: a/a, namespace: a}]}}
  - {helm: {charts: [{name: a, chartname: a/a, namespace: a}, {name: a, chartname: a/a, namespace: b}]}}
featureGates:
  nodeLocal: true
  clusterWide: true
  valid:
  - [{name: ContextualLogging, enabled: false}]
  - [{name: ContextualLogging, enabled: true, components: [kubelet]}]
  invalid:
  - {ContextualLogging: true}
  unusable:
  - [{name: ContextualLogging}]
  - [{name: ContextualLogging, enabled: true, components: [apiserver]}]
  - [{name: ContextualLogging, enabled: true, components: []}]
  - [{name: ContextualLogging, enabled: true}, {name: ContextualLogging, enabled: false}]
images:
  clusterWide: true
  valid:
  - {pushgateway: {image: example.com/gateway, version: v1}}
  - {repository: "mirror.example.com:5000"}
  invalid:
  - {default_pull_policy: always}
  - {coredns: {image: coredns, version: v1+k0s}}
  unusable:
  - {coredns: {version: v1}}
installConfig:
  nodeLocal: true
  valid:
  - {users: {etcdUser: root}}
  - {users: {kubeSchedulerUser: root}}
  invalid:
  - {users: {etcd: root}}
konnectivity:
  nodeLocal: true
  clusterWide: true
  valid:
  - {adminPort: 8134}
  - {externalAddress: "tunnel.example.com:443"}
  invalid:
  - {agentPort: 0}
  unusable:
  - {externalAddress: "https://tunnel.example.com"}
metricsServer:
  clusterWide: true
  valid:
  - {patches: [{target: {kind: Deployment, name: metrics-server}, patch: {type: MergePatch, content: "{}"}}]}
  - {patches: [{target: {kind: Service, name: metrics-server}, patch: {type: JSON, content: "[]"}}]}
  invalid:
  - {patches: [{target: {kind: Service, name: a}, patch: {type: merge, content: "{}"}}]}
  - {patches: [{target: {kind: Service}, patch: {type: JSON, content: "[]"}}]}
network:
  clusterWide: true
  valid:
  - {kubeProxy: {mode: nftables, metricsBindAddress: "[::]:10249"}}
  - {kuberouter: {mtu: 1400, autoMTU: false}}
  invalid:
  - {provider: cilium}
  - {podCIDR: 10.244.0.0}
  - {podCIDR: "fd00::/108"}
  - {clusterDomain: .local}
  - {primaryAddressFamily: ipv6}
  - {dualStack: {enabled: true}}
  - {dualStack: {enabled: true, IPv6podCIDR: "fd00::/108", IPv6serviceCIDR: "fd01::/64"}}
  - {provider: calico, dualStack: {enabled: true, IPv6podCIDR: "fd00::/108", IPv6serviceCIDR: "fd01::/108"}}
  - {provider: calico, calico: {mode: bgp}}
  - {kubeProxy: {mode: IPVS}}
  - {kubeProxy: {metricsBindAddress: 0.0.0.0}}
  - {nodeLocalLoadBalancing: {type: HAProxy}}
  - {controlPlaneLoadBalancing: {keepalived: {virtualServers: [{ipAddress: 192.0.2.1/24}]}}}
  - {controlPlaneLoadBalancing: {keepalived: {vrrpInstances: [{interface: lo, virtualIPs: [192.0.2.1/24]}]}}}
  unusable:
  - {kubeproxy: {disabled: true}}
  - {kuberouter: {hairpin: enabled}}
  - {podCIDR: 10.244.0.0/25}
  - {serviceCIDR: 10.96.0.0/30}
storage:
  nodeLocal: true
  valid:
  - {etcd: {extraArgs: {snapshot-count: "5000"}}}
  - {etcd: {rawArgs: [--heartbeat-interval=200]}}
  invalid:
  - {type: postgres}
  - {etcd: {externalCluster: {endpoints: ["https://etcd:2379"]}}}
  - {etcd: {externalCluster: {endpoints: ["https://etcd:2379"], etcdPrefix: a, caFile: /ca.crt}}}
  unusable:
  - {kine: {dataSource: "postgres://db/k0s"}}
telemetry:
  clusterWide: true
  valid:
  - {enabled: false}
  - {enabled: true}
  invalid:
  - {enabled: "no"}
# Without failCgroupV1, k0s rejects every profile on a host with cgroup v1.
workerProfiles:
  clusterWide: true
  valid:
  - [{name: large, values: {failCgroupV1: false, maxPods: 200, evictionHard: {memory.available: 500Mi}}}]
  - [{name: small, values: {failCgroupV1: false, imageGCHighThresholdPercent: 70, imageGCLowThresholdPercent: 60}}]
  invalid:
  - [{name: GPU_nodes, values: {failCgroupV1: false}}]
  - [{name: a, values: {failCgroupV1: false, clusterDNS: [169.254.20.10]}}]
  - [{name: a, values: {failCgroupV1: false, maxPods: "200"}}]
  - [{name: a, values: {failCgroupV1: false, systemReserved: {cpu: 1}}}]
  - [{name: a, values: {failCgroupV1: false, imageGCHighThresholdPercent: 70}}]
  - [{name: a, values: {failCgroupV1: false, shutdownGracePeriodCriticalPods: 10s}}]
  - [{name: a, values: {failCgroupV1: false, maxParallelImagePulls: 5, serializeImagePulls: true}}]
  - [{name: a, values: {failCgroupV1: false, containerLogMaxFiles: 1}}]
  - [{name: a, values: {failCgroupV1: false, memorySwap: {swapBehavior: UnlimitedSwap}}}]
  unusable:
  - [{name: a}]
  - [{name: a, values: {failCgroupV1: false, max-pods: 200}}]
  - [{name: a, values: {failCgroupV1: false}}, {name: a, values: {failCgroupV1: false}}]
