# A k0s cluster on Proxmox VE with a hosted control plane.
# Guide: https://github.com/k0smotron/k0smotron/blob/main/docs/providers/proxmox.md
#
# Image: PROXMOX_TEMPLATE_ID
# CNI: Calico (VXLAN)
# Cloud controller manager: none; Nodes get their provider ID from the management cluster
# Ports: TCP 30443 (API) and 30132 (konnectivity) to the control plane Service;
#   TCP 10250 and UDP 4789 between all Nodes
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
      - ${POD_CIDR:=10.244.0.0/16}
    services:
      cidrBlocks:
      - ${SERVICE_CIDR:=10.96.0.0/12}
  controlPlaneRef:
    apiGroup: controlplane.cluster.x-k8s.io
    kind: K0smotronControlPlane
    name: ${CLUSTER_NAME}
  infrastructureRef:
    apiGroup: infrastructure.cluster.x-k8s.io
    kind: ProxmoxCluster
    name: ${CLUSTER_NAME}
---
apiVersion: infrastructure.cluster.x-k8s.io/v1alpha2
kind: ProxmoxCluster
metadata:
  name: ${CLUSTER_NAME}
spec:
  externalManagedControlPlane: true
  controlPlaneEndpoint:
    host: ${CONTROL_PLANE_HOST}
    port: ${CONTROL_PLANE_PORT:=30443}
  ipv4Config:
    addresses: [${NODE_IP_RANGES}]
    prefix: ${IP_PREFIX}
    gateway: ${GATEWAY}
  dnsServers: [${DNS_SERVERS}]
  allowedNodes: [${PROXMOX_ALLOWED_NODES}]
---
apiVersion: controlplane.cluster.x-k8s.io/v1beta2
kind: K0smotronControlPlane
metadata:
  name: ${CLUSTER_NAME}
spec:
  replicas: ${CONTROL_PLANE_MACHINE_COUNT}
  version: ${KUBERNETES_VERSION}
  k0sBuild: ${K0S_BUILD:=0}
  externalAddress: ${CONTROL_PLANE_HOST}
  service:
    type: ${CONTROL_PLANE_SERVICE_TYPE:=LoadBalancer}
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
          mtu: ${CALICO_MTU:=1450}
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
        kind: ProxmoxMachineTemplate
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
apiVersion: infrastructure.cluster.x-k8s.io/v1alpha2
kind: ProxmoxMachineTemplate
metadata:
  name: ${CLUSTER_NAME}-workers
spec:
  template:
    spec:
      sourceNode: ${PROXMOX_SOURCE_NODE}
      templateID: ${PROXMOX_TEMPLATE_ID}
      full: true
      numSockets: 1
      numCores: 2
      memoryMiB: 4096
      disks:
        bootVolume:
          disk: ${PROXMOX_BOOT_DISK:=scsi0}
          sizeGb: 40
      network:
        networkDevices:
        - name: net0
          bridge: ${PROXMOX_BRIDGE:=vmbr0}
