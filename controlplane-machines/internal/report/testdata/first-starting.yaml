availableReplicas: 0
certificatesExpiryDate: "2031-01-01T11:00:00Z"
conditions:
- lastTransitionTime: null
  message: '* Initialized: Waiting for a healthy controller'
  observedGeneration: 4
  reason: NotAvailable
  status: "False"
  type: Available
- lastTransitionTime: null
  message: ""
  observedGeneration: 4
  reason: Available
  status: "True"
  type: CertificatesAvailable
- lastTransitionTime: null
  message: Waiting for a healthy controller
  observedGeneration: 4
  reason: NotInitialized
  status: "False"
  type: Initialized
- lastTransitionTime: null
  message: '* Machine m3: EtcdMemberHealthy: Waiting for bootstrap data'
  observedGeneration: 4
  reason: HealthUnknown
  status: Unknown
  type: EtcdClusterHealthy
- lastTransitionTime: null
  message: '* Machine m3: APIServerHealthy, K0sControllerHealthy: Waiting for bootstrap
    data'
  observedGeneration: 4
  reason: HealthUnknown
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
  message: |-
    Scaling up from 1 to 3 replicas
    Next:
    * Machine m3 is initializing the cluster; next step: Creating a Machine to scale up: 3 desired, 1 current, 1 up to date
  observedGeneration: 4
  reason: ScalingUp
  status: "True"
  type: ScalingUp
- lastTransitionTime: null
  message: |-
    * Machine m3: APIServerHealthy, K0sControllerHealthy, EtcdMemberHealthy: Waiting for bootstrap data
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
  message: Waiting for the cluster to be initialized
  observedGeneration: 4
  reason: Waiting
  status: Unknown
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
readyReplicas: 0
replicas: 1
selector: cluster.x-k8s.io/cluster-name=tiger,cluster.x-k8s.io/control-plane
upToDateReplicas: 1
