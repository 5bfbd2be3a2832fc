# A k0s cluster in Docker containers with a hosted control plane, defined by a ClusterClass. For development only.
# Guide: https://github.com/k0smotron/k0smotron/blob/main/docs/quick-start.md
#
# Image: DOCKER_NODE_IMAGE (default kindest/node:v1.36.4); k0s does not use the Kubernetes components in the image
# CNI: kube-router
# Cloud controller manager: none; the Docker provider sets the provider IDs
# Ports: two automatically allocated node ports (API and konnectivity) on the management cluster
apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
kind: DevClusterTemplate
metadata:
  name: k0s-docker-hosted
spec:
  template:
    metadata:
      annotations:
        # Prevents the Docker provider from creating a load balancer. Requires version 1.13 or later of that provider.
        cluster.x-k8s.io/managed-by: k0smotron
    spec:
      backend:
        docker: {}
---
apiVersion: controlplane.cluster.x-k8s.io/v1beta2
kind: K0smotronControlPlaneTemplate
metadata:
  name: k0s-docker-hosted
spec:
  template:
    spec:
      k0sBuild: ${K0S_BUILD:=0}
      service:
        type: NodePort # kind has no load balancer.
      k0sConfig:
        apiVersion: k0s.k0sproject.io/v1beta1
        kind: ClusterConfig
        spec:
          network:
            provider: kuberouter # Docker's bridge network forwards pod addresses, so no overlay is needed.
          workerProfiles:
          - name: default
            values:
              # As in kind, ignore disk usage, because all nodes share the host's disk.
              evictionHard: {memory.available: 100Mi}
              imageGCHighThresholdPercent: 100
---
apiVersion: bootstrap.cluster.x-k8s.io/v1beta2
kind: K0sWorkerConfigTemplate
metadata:
  name: k0s-docker-hosted-workers
spec:
  template:
    spec:
      k0sBuild: ${K0S_BUILD:=0}
---
apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
kind: DevMachineTemplate
metadata:
  name: k0s-docker-hosted-workers
spec:
  template:
    spec:
      backend:
        docker:
          customImage: ${DOCKER_NODE_IMAGE:=kindest/node:v1.36.4}
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: ClusterClass
metadata:
  name: k0s-docker-hosted
spec:
  infrastructure:
    templateRef:
      apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
      kind: DevClusterTemplate
      name: k0s-docker-hosted
  controlPlane:
    templateRef:
      apiVersion: controlplane.cluster.x-k8s.io/v1beta2
      kind: K0smotronControlPlaneTemplate
      name: k0s-docker-hosted
  workers:
    machineDeployments:
    - class: worker
      bootstrap:
        templateRef:
          apiVersion: bootstrap.cluster.x-k8s.io/v1beta2
          kind: K0sWorkerConfigTemplate
          name: k0s-docker-hosted-workers
      infrastructure:
        templateRef:
          apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
          kind: DevMachineTemplate
          name: k0s-docker-hosted-workers
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: Cluster
metadata:
  name: ${CLUSTER_NAME}
spec:
  clusterNetwork:
    pods:
      cidrBlocks:
      - ${POD_CIDR:=10.244.0.0/16}
    services:
      cidrBlocks:
      - ${SERVICE_CIDR:=10.128.0.0/16}
  topology:
    classRef:
      name: k0s-docker-hosted
    version: ${KUBERNETES_VERSION}
    controlPlane:
      replicas: ${CONTROL_PLANE_MACHINE_COUNT}
    workers:
      machineDeployments:
      - class: worker
        name: workers
        replicas: ${WORKER_MACHINE_COUNT}
