availableReplicas: 0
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
  message: '* No Machine exists'
  observedGeneration: 4
  reason: HealthUnknown
  status: Unknown
  type: EtcdClusterHealthy
- lastTransitionTime: null
  message: '* No Machine exists'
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
    Scaling up from 0 to 3 replicas
    Next:
    * Creating a Machine to initialize the cluster: 3 desired, 0 current, 0 up to date; reserving its name first
  observedGeneration: 4
  reason: ScalingUp
  status: "True"
  type: ScalingUp
- lastTransitionTime: null
  message: ""
  observedGeneration: 4
  reason: NoReplicas
  status: "True"
  type: MachinesReady
- lastTransitionTime: null
  message: ""
  observedGeneration: 4
  reason: NoReplicas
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
replicas: 0
selector: cluster.x-k8s.io/cluster-name=tiger,cluster.x-k8s.io/control-plane
upToDateReplicas: 0
