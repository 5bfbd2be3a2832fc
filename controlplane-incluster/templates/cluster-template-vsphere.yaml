# A k0s cluster on vSphere with a hosted control plane.
# Guide: https://github.com/k0smotron/k0smotron/blob/main/docs/providers/vsphere.md
#
# Image: VSPHERE_TEMPLATE
# CNI: Calico (VXLAN)
# Cloud controller manager: vsphere-cpi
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
    kind: VSphereCluster
    name: ${CLUSTER_NAME}
---
apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
kind: VSphereCluster
metadata:
  name: ${CLUSTER_NAME}
spec:
  server: ${VSPHERE_SERVER}
  thumbprint: "${VSPHERE_TLS_THUMBPRINT}"
  identityRef:
    kind: Secret
    name: ${CLUSTER_NAME}-vsphere
  # Cluster modules (VM anti-affinity) support only KubeadmControlPlane.
  disableClusterModule: true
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
      extensions:
        helm:
          repositories:
          - name: vsphere
            url: https://kubernetes.github.io/cloud-provider-vsphere
          charts:
          - name: vsphere-cpi
            chartname: vsphere/vsphere-cpi
            version: 1.36.0
            namespace: kube-system
            values: |
              config:
                enabled: true
                vcenter: ${VSPHERE_SERVER}
                thumbprint: "${VSPHERE_TLS_THUMBPRINT}"
                datacenter: "${VSPHERE_DATACENTER}"
                region: ""
                zone: ""
                secret:
                  create: false
                  name: vsphere-cloud-secret
              daemonset:
                affinity: null # A hosted cluster has no control plane Nodes.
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
        kind: VSphereMachineTemplate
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
      users:
      - name: k0s-admin
        sudo: ALL=(ALL) NOPASSWD:ALL
        sshAuthorizedKeys:
        - "${SSH_AUTHORIZED_KEY}"
---
apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
kind: VSphereMachineTemplate
metadata:
  name: ${CLUSTER_NAME}-workers
spec:
  template:
    spec:
      template: "${VSPHERE_TEMPLATE}"
      cloneMode: fullClone # A linked clone cannot grow its disk.
      server: ${VSPHERE_SERVER}
      thumbprint: "${VSPHERE_TLS_THUMBPRINT}"
      datacenter: "${VSPHERE_DATACENTER}"
      datastore: "${VSPHERE_DATASTORE}"
      folder: "${VSPHERE_FOLDER}"
      resourcePool: "${VSPHERE_RESOURCE_POOL}"
      numCPUs: 2
      memoryMiB: 4096
      diskGiB: 40
      network:
        devices:
        - networkName: "${VSPHERE_NETWORK}"
          dhcp4: true
---
apiVersion: v1
kind: Secret
metadata:
  name: ${CLUSTER_NAME}-vsphere
data:
  username: ${VSPHERE_USERNAME_B64}
  password: ${VSPHERE_PASSWORD_B64}
---
# Copies the credentials of the cloud controller manager to the workload cluster.
apiVersion: addons.cluster.x-k8s.io/v1beta2
kind: ClusterResourceSet
metadata:
  name: ${CLUSTER_NAME}-ccm
spec:
  strategy: Reconcile
  clusterSelector:
    matchLabels:
      cluster.x-k8s.io/cluster-name: ${CLUSTER_NAME}
  resources:
  - kind: Secret
    name: ${CLUSTER_NAME}-ccm
---
apiVersion: v1
kind: Secret
metadata:
  name: ${CLUSTER_NAME}-ccm
type: addons.cluster.x-k8s.io/resource-set
stringData:
  secret.yaml: |
    apiVersion: v1
    kind: Secret
    metadata:
      name: vsphere-cloud-secret
      namespace: kube-system
    data:
      ${VSPHERE_SERVER}.username: ${VSPHERE_USERNAME_B64}
      ${VSPHERE_SERVER}.password: ${VSPHERE_PASSWORD_B64}
