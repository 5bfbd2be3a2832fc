# A k0s cluster on Azure with a hosted control plane.
# Guide: https://github.com/k0smotron/k0smotron/blob/main/docs/providers/azure.md
#
# Image: Ubuntu 24.04 from the Azure Marketplace
# CNI: Calico (VXLAN)
# Cloud controller manager: cloud-provider-azure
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
    kind: AzureCluster
    name: ${CLUSTER_NAME}
---
apiVersion: infrastructure.cluster.x-k8s.io/v1beta1
kind: AzureCluster
metadata:
  name: ${CLUSTER_NAME}
spec:
  subscriptionID: ${AZURE_SUBSCRIPTION_ID}
  location: ${AZURE_LOCATION}
  resourceGroup: ${AZURE_RESOURCE_GROUP:=${CLUSTER_NAME}}
  identityRef:
    apiVersion: infrastructure.cluster.x-k8s.io/v1beta1
    kind: AzureClusterIdentity
    name: ${AZURE_CLUSTER_IDENTITY_NAME}
  controlPlaneEndpoint:
    host: ${CONTROL_PLANE_HOST}
    port: ${CONTROL_PLANE_PORT:=30443}
  networkSpec:
    vnet:
      name: ${CLUSTER_NAME}-vnet
      # The default, 10.0.0.0/8, overlaps the pod and Service ranges.
      cidrBlocks: [10.0.0.0/15]
    subnets:
    - name: control-plane
      role: control-plane
      cidrBlocks: [10.0.0.0/16]
    - name: workers
      role: node
      cidrBlocks: [10.1.0.0/16]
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
          mtu: ${CALICO_MTU:=1350}
      extensions:
        helm:
          repositories:
          - name: azure
            url: https://raw.githubusercontent.com/kubernetes-sigs/cloud-provider-azure/master/helm/repo
          charts:
          - name: cloud-provider-azure
            chartname: azure/cloud-provider-azure
            version: 1.36.0
            namespace: kube-system
            values: |
              infra:
                clusterName: ${CLUSTER_NAME}
              cloudControllerManager:
                allocateNodeCidrs: "false"
                configureCloudRoutes: "false"
                nodeSelector: null # A hosted cluster has no control plane Nodes.
                tolerations:
                - {key: node.cloudprovider.kubernetes.io/uninitialized, operator: Exists, effect: NoSchedule}
                - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoSchedule}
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
        kind: AzureMachineTemplate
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
      files:
      - path: /etc/kubernetes/azure.json
        permissions: "0644" # Contains no credentials when the machine has a managed identity.
        contentFrom:
          secretRef:
            # The Azure provider creates this Secret for the AzureMachineTemplate.
            name: ${CLUSTER_NAME}-workers-azure-json
            key: worker-node-azure.json
---
apiVersion: infrastructure.cluster.x-k8s.io/v1beta1
kind: AzureMachineTemplate
metadata:
  name: ${CLUSTER_NAME}-workers
spec:
  template:
    spec:
      image:
        marketplace:
          publisher: Canonical
          offer: ubuntu-24_04-lts
          sku: server
          version: ${AZURE_IMAGE_VERSION:=latest}
      vmSize: ${AZURE_NODE_MACHINE_TYPE:=Standard_D2s_v5}
      osDisk:
        osType: Linux
        diskSizeGB: 128
        managedDisk:
          storageAccountType: Premium_LRS
      sshPublicKey: "${AZURE_SSH_PUBLIC_KEY_B64}"
      identity: UserAssigned
      userAssignedIdentities:
      - providerID: azure://${AZURE_CCM_IDENTITY_ID}
