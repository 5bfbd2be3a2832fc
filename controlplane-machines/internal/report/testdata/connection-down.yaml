availableReplicas: 0
certificatesExpiryDate: "2031-01-01T11:00:00Z"
conditions:
- lastTransitionTime: null
  message: '* 0 of 3 controllers are known to be healthy, 2 required'
  observedGeneration: 4
  reason: HealthUnknown
  status: Unknown
  type: Available
- lastTransitionTime: null
  message: ""
  observedGeneration: 4
  reason: Available
  status: "True"
  type: CertificatesAvailable
- lastTransitionTime: null
  message: ""
  observedGeneration: 4
  reason: Initialized
  status: "True"
  type: Initialized
- lastTransitionTime: null
  message: |-
    * Machine m1: EtcdMemberHealthy: The workload cluster has been unreachable since 2030-01-01T11:50:00Z
    * Machine m2: EtcdMemberHealthy: The workload cluster has been unreachable since 2030-01-01T11:50:00Z
    * Machine m3: EtcdMemberHealthy: The workload cluster has been unreachable since 2030-01-01T11:50:00Z
  observedGeneration: 4
  reason: ConnectionDown
  status: Unknown
  type: EtcdClusterHealthy
- lastTransitionTime: null
  message: |-
    * Machine m1: APIServerHealthy, K0sControllerHealthy: The workload cluster has been unreachable since 2030-01-01T11:50:00Z
    * Machine m2: APIServerHealthy, K0sControllerHealthy: The workload cluster has been unreachable since 2030-01-01T11:50:00Z
    * Machine m3: APIServerHealthy, K0sControllerHealthy: The workload cluster has been unreachable since 2030-01-01T11:50:00Z
  observedGeneration: 4
  reason: ConnectionDown
  status: Unknown
  type: ControlPlaneComponentsHealthy
- lastTransitionTime: null
  message: ""
  observedGeneration: 4
  reason: NotRollingOut
  status: "False"
  type: RollingOut
- lastTransitionTime: null
  message: ""
  observedGeneration: 4
  reason: NotScalingDown
  status: "False"
  type: ScalingDown
- lastTransitionTime: null
  message: ""
  observedGeneration: 4
  reason: NotScalingUp
  status: "False"
  type: ScalingUp
- lastTransitionTime: null
  message: |-
    * Machine m1: APIServerHealthy, K0sControllerHealthy, EtcdMemberHealthy: The workload cluster has been unreachable since 2030-01-01T11:50:00Z
    * Machine m2: APIServerHealthy, K0sControllerHealthy, EtcdMemberHealthy: The workload cluster has been unreachable since 2030-01-01T11:50:00Z
    * Machine m3: APIServerHealthy, K0sControllerHealthy, EtcdMemberHealthy: The workload cluster has been unreachable since 2030-01-01T11:50:00Z
    * Controllers without a kubelet have no Node, so the Ready condition of their Machines remains Unknown. This does not affect the control plane
  observedGeneration: 4
  reason: ReadyUnknown
  status: Unknown
  type: MachinesReady
- lastTransitionTime: null
  message: ""
  observedGeneration: 4
  reason: UpToDate
  status: "True"
  type: MachinesUpToDate
- lastTransitionTime: null
  message: ""
  observedGeneration: 4
  reason: Available
  status: "True"
  type: BootstrapProviderReady
- lastTransitionTime: null
  message: ""
  observedGeneration: 4
  reason: Available
  status: "True"
  type: CertificatesCurrent
- lastTransitionTime: null
  message: ""
  observedGeneration: 4
  reason: Reconciled
  status: "True"
  type: ConfigurationApplied
- lastTransitionTime: null
  message: ""
  observedGeneration: 4
  reason: EndpointKnown
  status: "True"
  type: EndpointReady
- lastTransitionTime: null
  message: ""
  observedGeneration: 4
  reason: NotPaused
  status: "False"
  type: Paused
- lastTransitionTime: null
  message: ""
  observedGeneration: 4
  reason: NotDeleting
  status: "False"
  type: Deleting
initialization:
  controlPlaneInitialized: true
readyReplicas: 0
replicas: 3
selector: cluster.x-k8s.io/cluster-name=tiger,cluster.x-k8s.io/control-plane
upToDateReplicas: 3
version: v1.36.3+k0s.2
versions:
- replicas: 3
  version: v1.36.3+k0s.2
