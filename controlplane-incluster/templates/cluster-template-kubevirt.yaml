# A k0s cluster on KubeVirt with a hosted control plane.
# Guide: https://github.com/k0smotron/k0smotron/blob/main/docs/providers/kubevirt.md
#
# Image: KUBEVIRT_IMAGE (default quay.io/containerdisks/ubuntu:24.04)
# CNI: Calico (VXLAN)
# Cloud controller manager: none; Nodes get their provider ID from the management cluster
# Ports: TCP 30443 (API) and 30132 (konnectivity) to the control plane Service;
#   TCP 10250 and UDP 4799 between all Nodes
apiVersion: cluster.x-k8s.io/v1beta2
kind: Cluster
metadata:
  name: ${CLUSTER_NAME}
  labels:
    cluster.x-k8s.io/cluster-name: ${CLUSTER_NAME}
spec:
  clusterNetwork:
    pods:
      cidrBlocks:
      - ${POD_CIDR:=10.242.0.0/16}
    services:
      cidrBlocks:
      - ${SERVICE_CIDR:=10.94.0.0/16}
  controlPlaneRef:
    apiGroup: controlplane.cluster.x-k8s.io
    kind: K0smotronControlPlane
    name: ${CLUSTER_NAME}
  infrastructureRef:
    apiGroup: infrastructure.cluster.x-k8s.io
    kind: KubevirtCluster
    name: ${CLUSTER_NAME}
---
apiVersion: infrastructure.cluster.x-k8s.io/v1alpha1
kind: KubevirtCluster
metadata:
  name: ${CLUSTER_NAME}
  annotations:
    # Prevents the KubeVirt provider from creating its own control plane Service.
    cluster.x-k8s.io/managed-by: k0smotron
spec: {}
---
apiVersion: controlplane.cluster.x-k8s.io/v1beta2
kind: K0smotronControlPlane
metadata:
  name: ${CLUSTER_NAME}
spec:
  replicas: ${CONTROL_PLANE_MACHINE_COUNT}
  version: ${KUBERNETES_VERSION}
  k0sBuild: ${K0S_BUILD:=0}
  service:
    type: ${CONTROL_PLANE_SERVICE_TYPE:=ClusterIP}
    apiPort: ${CONTROL_PLANE_PORT:=30443}
    konnectivityPort: ${KONNECTIVITY_PORT:=30132}
  k0sConfig:
    apiVersion: k0s.k0sproject.io/v1beta1
    kind: ClusterConfig
    spec:
      network:
        provider: calico
        calico:
          mode: vxlan
          mtu: ${CALICO_MTU:=1350}
          vxlanPort: 4799 # The CNI of the management cluster may drop traffic to the default, 4789.
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: MachineDeployment
metadata:
  name: ${CLUSTER_NAME}-workers
spec:
  clusterName: ${CLUSTER_NAME}
  replicas: ${WORKER_MACHINE_COUNT}
  template:
    spec:
      clusterName: ${CLUSTER_NAME}
      version: ${KUBERNETES_VERSION}
      bootstrap:
        configRef:
          apiGroup: bootstrap.cluster.x-k8s.io
          kind: K0sWorkerConfigTemplate
          name: ${CLUSTER_NAME}-workers
      infrastructureRef:
        apiGroup: infrastructure.cluster.x-k8s.io
        kind: KubevirtMachineTemplate
        name: ${CLUSTER_NAME}-workers
---
apiVersion: bootstrap.cluster.x-k8s.io/v1beta2
kind: K0sWorkerConfigTemplate
metadata:
  name: ${CLUSTER_NAME}-workers
spec:
  template:
    spec:
      k0sBuild: ${K0S_BUILD:=0}
      users:
      - name: k0s-admin
        sudo: ALL=(ALL) NOPASSWD:ALL
        sshAuthorizedKeys:
        - "${SSH_AUTHORIZED_KEY}"
---
apiVersion: infrastructure.cluster.x-k8s.io/v1alpha1
kind: KubevirtMachineTemplate
metadata:
  name: ${CLUSTER_NAME}-workers
spec:
  template:
    spec:
      virtualMachineBootstrapCheck:
        checkStrategy: none # The bootstrap provider reports whether the machine has joined.
      virtualMachineTemplate:
        spec:
          runStrategy: Always
          # A containerDisk would lose its data on restart and cannot be resized.
          dataVolumeTemplates:
          - metadata:
              name: root
            spec:
              source:
                registry:
                  url: docker://${KUBEVIRT_IMAGE:=quay.io/containerdisks/ubuntu:24.04}
              storage:
                storageClassName: ${KUBEVIRT_STORAGE_CLASS}
                resources:
                  requests:
                    storage: 40Gi
          template:
            spec:
              evictionStrategy: External
              domain:
                cpu:
                  cores: 2
                memory:
                  guest: 4Gi
                devices:
                  disks:
                  - name: root
                    disk:
                      bus: virtio
                  interfaces:
                  - name: default
                    bridge: {} # With masquerade, every guest would have the same address.
              networks:
              - name: default
                pod: {}
              volumes:
              - name: root
                dataVolume:
                  name: root
