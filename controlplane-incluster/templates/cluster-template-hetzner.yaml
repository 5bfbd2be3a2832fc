# A k0s cluster on Hetzner Cloud with a hosted control plane.
# Guide: https://github.com/k0smotron/k0smotron/blob/main/docs/providers/hetzner.md
#
# Image: HCLOUD_IMAGE_NAME (default ubuntu-24.04)
# CNI: Calico (VXLAN)
# Cloud controller manager: hcloud-cloud-controller-manager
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
    kind: HetznerCluster
    name: ${CLUSTER_NAME}
---
apiVersion: infrastructure.cluster.x-k8s.io/v1beta1
kind: HetznerCluster
metadata:
  name: ${CLUSTER_NAME}
spec:
  controlPlaneRegions:
  - ${HCLOUD_REGION}
  controlPlaneEndpoint:
    host: ${CONTROL_PLANE_HOST}
    port: ${CONTROL_PLANE_PORT:=30443}
  controlPlaneLoadBalancer:
    enabled: false
  hcloudNetwork:
    enabled: true
    cidrBlock: 10.0.0.0/16
    subnetCidrBlock: 10.0.0.0/24
    networkZone: ${HCLOUD_NETWORK_ZONE:=eu-central}
  sshKeys:
    hcloud:
    - name: "${HCLOUD_SSH_KEY_NAME}"
  # The provider copies the token and the network ID to the Secret kube-system/hcloud in the workload cluster.
  hetznerSecretRef:
    name: ${CLUSTER_NAME}-hcloud
    key:
      hcloudToken: token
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
          mtu: ${CALICO_MTU:=1400}
          ipAutodetectionMethod: kubernetes-internal-ip
      extensions:
        helm:
          repositories:
          - name: hetzner
            url: https://charts.hetzner.cloud
          charts:
          - name: hcloud-cloud-controller-manager
            chartname: hetzner/hcloud-cloud-controller-manager
            version: 1.35.0
            namespace: kube-system
            values: |
              networking:
                enabled: true
                clusterCIDR: ${POD_CIDR:=10.244.0.0/16}
              env:
                HCLOUD_NETWORK_ROUTES_ENABLED:
                  value: "false"
                HCLOUD_LOAD_BALANCERS_LOCATION:
                  value: ${HCLOUD_REGION}
              additionalTolerations:
              - key: node.kubernetes.io/not-ready
                effect: NoSchedule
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
        kind: HCloudMachineTemplate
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
      args:
      - --enable-cloud-provider
      # Use the private network. The first interface is the public one.
      nodeAddress:
        cidr: 10.0.0.0/24
---
apiVersion: infrastructure.cluster.x-k8s.io/v1beta1
kind: HCloudMachineTemplate
metadata:
  name: ${CLUSTER_NAME}-workers
spec:
  template:
    spec:
      imageName: ${HCLOUD_IMAGE_NAME:=ubuntu-24.04}
      type: ${HCLOUD_WORKER_MACHINE_TYPE}
---
apiVersion: v1
kind: Secret
metadata:
  name: ${CLUSTER_NAME}-hcloud
  labels:
    clusterctl.cluster.x-k8s.io/move: ""
stringData:
  token: "${HCLOUD_TOKEN}"
