availableReplicas: 1
certificatesExpiryDate: "2031-01-01T11:00:00Z"
conditions:
- lastTransitionTime: null
  message: '* 1 of 3 controllers are known to be healthy, 2 required'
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
  message: ""
  observedGeneration: 4
  reason: Initialized
  status: "True"
  type: Initialized
- lastTransitionTime: null
  message: |-
    * Machine m2: EtcdMemberHealthy: k0s has not renewed its lease
    * Machine m3: EtcdMemberHealthy: k0s has not renewed its lease
  observedGeneration: 4
  reason: NotHealthy
  status: "False"
  type: EtcdClusterHealthy
- lastTransitionTime: null
  message: |-
    * Machine m2: APIServerHealthy, K0sControllerHealthy: k0s has not renewed its lease
    * Machine m3: APIServerHealthy, K0sControllerHealthy: k0s has not renewed its lease
  observedGeneration: 4
  reason: NotHealthy
  status: "False"
  type: ControlPlaneComponentsHealthy
- lastTransitionTime: null
  message: |-
    3 of 3 Machines are not up to date
    * Machine m1: version is v1.36.3+k0s.2, desired v1.36.4
    * Machine m2: version is v1.36.3+k0s.2, desired v1.36.4
    * Machine m3: version is v1.36.3+k0s.2, desired v1.36.4
    Next:
    * Machine m2 is not healthy (k0s has not renewed its lease), which blocks scaling and rollouts. Repair it, or replace it: kubectl delete machine m2; next step: Creating a Machine to replace an outdated Machine: 3 desired, 3 current, 0 up to date
  observedGeneration: 4
  reason: RollingOut
  status: "True"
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
    * Machine m2: APIServerHealthy, K0sControllerHealthy, EtcdMemberHealthy: k0s has not renewed its lease
    * Machine m3: APIServerHealthy, K0sControllerHealthy, EtcdMemberHealthy: k0s has not renewed its lease
    * Controllers without a kubelet have no Node, so the Ready condition of their Machines remains Unknown. This does not affect the control plane
  observedGeneration: 4
  reason: NotReady
  status: "False"
  type: MachinesReady
- lastTransitionTime: null
  message: |-
    * Machine m1: version is v1.36.3+k0s.2, desired v1.36.4
    * Machine m2: version is v1.36.3+k0s.2, desired v1.36.4
    * Machine m3: version is v1.36.3+k0s.2, desired v1.36.4
  observedGeneration: 4
  reason: NotUpToDate
  status: "False"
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
readyReplicas: 1
replicas: 3
selector: cluster.x-k8s.io/cluster-name=tiger,cluster.x-k8s.io/control-plane
upToDateReplicas: 0
version: v1.36.3+k0s.2
versions:
- replicas: 3
  version: v1.36.3+k0s.2
