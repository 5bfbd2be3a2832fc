# A k0s cluster on OpenStack with a hosted control plane.
# Guide: https://github.com/k0smotron/k0smotron/blob/main/docs/providers/openstack.md
#
# Image: OPENSTACK_IMAGE_NAME
# CNI: Calico (VXLAN)
# Cloud controller manager: openstack-cloud-controller-manager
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
    kind: OpenStackCluster
    name: ${CLUSTER_NAME}
---
apiVersion: infrastructure.cluster.x-k8s.io/v1beta1
kind: OpenStackCluster
metadata:
  name: ${CLUSTER_NAME}
spec:
  identityRef:
    name: ${CLUSTER_NAME}-clouds
    cloudName: ${OPENSTACK_CLOUD}
  externalNetwork:
    id: ${OPENSTACK_EXTERNAL_NETWORK_ID}
  managedSubnets:
  - cidr: ${OPENSTACK_NODE_CIDR:=10.6.0.0/24}
    dnsNameservers: [${OPENSTACK_DNS_NAMESERVERS}]
  controlPlaneEndpoint:
    host: ${CONTROL_PLANE_HOST}
    port: ${CONTROL_PLANE_PORT:=30443}
  disableAPIServerFloatingIP: true
  managedSecurityGroups:
    allNodesSecurityGroupRules:
    - name: calico-vxlan
      direction: ingress
      etherType: IPv4
      protocol: udp
      portRangeMin: 4789
      portRangeMax: 4789
      remoteManagedGroups: [controlplane, worker]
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
          - name: openstack
            url: https://kubernetes.github.io/cloud-provider-openstack
          charts:
          - name: openstack-cloud-controller-manager
            chartname: openstack/openstack-cloud-controller-manager
            version: 2.36.0
            namespace: kube-system
            values: |
              cluster:
                name: ${CLUSTER_NAME}
              secret:
                create: false
                name: cloud-config
              enabledControllers: [cloud-node, cloud-node-lifecycle, service]
              extraVolumes: []
              extraVolumeMounts: []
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
        kind: OpenStackMachineTemplate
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
      # The cloud controller manager finds servers by name.
      useSystemHostname: false
---
apiVersion: infrastructure.cluster.x-k8s.io/v1beta1
kind: OpenStackMachineTemplate
metadata:
  name: ${CLUSTER_NAME}-workers
spec:
  template:
    spec:
      image:
        filter:
          name: "${OPENSTACK_IMAGE_NAME}"
      flavor: "${OPENSTACK_NODE_MACHINE_FLAVOR}"
      sshKeyName: "${OPENSTACK_SSH_KEY_NAME}"
---
apiVersion: v1
kind: Secret
metadata:
  name: ${CLUSTER_NAME}-clouds
  labels:
    clusterctl.cluster.x-k8s.io/move: ""
data:
  clouds.yaml: ${OPENSTACK_CLOUD_YAML_B64}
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
      name: cloud-config
      namespace: kube-system
    data:
      clouds.yaml: ${OPENSTACK_CLOUD_YAML_B64}
    stringData:
      cloud.conf: |
        [Global]
        use-clouds=true
        clouds-file=/etc/config/clouds.yaml
        cloud=${OPENSTACK_CLOUD}
        [LoadBalancer]
        floating-network-id=${OPENSTACK_EXTERNAL_NETWORK_ID}
