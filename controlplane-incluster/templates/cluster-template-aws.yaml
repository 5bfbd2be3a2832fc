# A k0s cluster on AWS with a hosted control plane.
# Guide: https://github.com/k0smotron/k0smotron/blob/main/docs/providers/aws.md
#
# Image: AWS_AMI_ID
# CNI: Calico (VXLAN)
# Cloud controller manager: aws-cloud-controller-manager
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
    kind: AWSCluster
    name: ${CLUSTER_NAME}
---
apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
kind: AWSCluster
metadata:
  name: ${CLUSTER_NAME}
spec:
  region: ${AWS_REGION}
  sshKeyName: "${AWS_SSH_KEY_NAME}"
  controlPlaneEndpoint:
    host: ${CONTROL_PLANE_HOST}
    port: ${CONTROL_PLANE_PORT:=30443}
  controlPlaneLoadBalancer:
    loadBalancerType: disabled
  network:
    cni:
      cniIngressRules:
      - description: Calico VXLAN
        protocol: udp
        fromPort: 4789
        toPort: 4789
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
      extensions:
        helm:
          repositories:
          - name: aws
            url: https://kubernetes.github.io/cloud-provider-aws
          charts:
          - name: aws-cloud-controller-manager
            chartname: aws/aws-cloud-controller-manager
            version: 0.0.11
            namespace: kube-system
            values: |
              image:
                tag: v1.36.1
              args:
              - --cloud-provider=aws
              - --cluster-name=${CLUSTER_NAME}
              - --configure-cloud-routes=false
              hostNetworking: true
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
        kind: AWSMachineTemplate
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
      # The cloud controller manager finds instances by private DNS name.
      - --kubelet-extra-args=--hostname-override={{ ds.meta_data.local_hostname }}
---
apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
kind: AWSMachineTemplate
metadata:
  name: ${CLUSTER_NAME}-workers
spec:
  template:
    spec:
      ami:
        id: ${AWS_AMI_ID}
      instanceType: ${AWS_NODE_MACHINE_TYPE:=t3.large}
      iamInstanceProfile: ${AWS_CCM_INSTANCE_PROFILE}
      rootVolume:
        size: 40
      # Fetching user data from Secrets Manager requires the AWS CLI, which stock images lack.
      cloudInit:
        insecureSkipSecretsManager: true
      # EC2 limits user data to 16 KiB.
      uncompressedUserData: false
      # Pods outside the host network must not read user data or instance credentials.
      instanceMetadataOptions:
        httpTokens: required
        httpPutResponseHopLimit: 1
