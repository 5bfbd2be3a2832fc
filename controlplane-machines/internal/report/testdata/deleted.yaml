availableReplicas: 0
conditions:
- lastTransitionTime: null
  message: The control plane is being deleted
  observedGeneration: 4
  reason: NotAvailable
  status: "False"
  type: Available
- lastTransitionTime: null
  message: ""
  observedGeneration: 4
  reason: Initialized
  status: "True"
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
  message: ""
  observedGeneration: 4
  reason: NotScalingUp
  status: "False"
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
  type: CertificatesCurrent
- lastTransitionTime: null
  message: ""
  observedGeneration: 4
  reason: NotPaused
  status: "False"
  type: Paused
- lastTransitionTime: null
  message: ""
  observedGeneration: 4
  reason: DeletionCompleted
  status: "True"
  type: Deleting
initialization:
  controlPlaneInitialized: true
readyReplicas: 0
replicas: 0
selector: cluster.x-k8s.io/cluster-name=tiger,cluster.x-k8s.io/control-plane
upToDateReplicas: 0
