# Guide: https://github.com/k0smotron/k0smotron/blob/main/docs/hosted/production.md
#
# Infrastructure provider: none; the guide explains how to add machines
# CNI: Calico, which needs UDP 4789 between Nodes
# Ports: 30443 (API) and 30132 (konnectivity) on the load balancer
apiVersion: cluster.x-k8s.io/v1beta2
kind: Cluster
metadata:
  name: ${CLUSTER_NAME}
  annotations: # Deleting the Cluster deletes its data.
    kustomize.toolkit.fluxcd.io/prune: disabled
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
spec:
  clusterNetwork:
    pods:
      cidrBlocks:
      - ${POD_CIDR:=10.244.0.0/16}
    services:
      cidrBlocks:
      - ${SERVICE_CIDR:=10.128.0.0/16}
  controlPlaneRef:
    apiGroup: controlplane.cluster.x-k8s.io
    kind: K0smotronControlPlane
    name: ${CLUSTER_NAME}
  # The provider adds this reference if it is omitted, but `kubectl replace` requires it.
  infrastructureRef:
    apiGroup: controlplane.cluster.x-k8s.io
    kind: K0smotronControlPlane
    name: ${CLUSTER_NAME}
---
apiVersion: controlplane.cluster.x-k8s.io/v1beta2
kind: K0smotronControlPlane
metadata:
  name: ${CLUSTER_NAME}
spec:
  replicas: 3
  version: ${KUBERNETES_VERSION}
  k0sBuild: ${K0S_BUILD:=0}
  externalAddress: ${CONTROL_PLANE_HOST}
  service:
    type: LoadBalancer
  priorityClassName: ${PRIORITY_CLASS}
  topologySpreadConstraints:
  - maxSkew: 1
    minDomains: 3
    topologyKey: ${TOPOLOGY_KEY:=topology.kubernetes.io/zone}
    whenUnsatisfiable: DoNotSchedule
    matchLabelKeys: [pod-template-hash] # Old k0s pods must not block or skew a rollout.
  resources:
    requests: {cpu: "1", memory: 2Gi}
    limits: {memory: 3Gi}
  storage:
    type: etcd
    etcd:
      replicas: 3
      persistence:
        storageClass: ${ETCD_STORAGE_CLASS}
        size: ${ETCD_VOLUME_SIZE:=10Gi}
      resources:
        requests: {cpu: 500m, memory: 1Gi}
  backup:
    bucket:
      url: "${BACKUP_BUCKET_URL}"
      secretName: ${BACKUP_SECRET:=backups}
    schedule: "0 */6 * * *"
    keep: 8
    keepDays: 14
  k0sConfig:
    apiVersion: k0s.k0sproject.io/v1beta1
    kind: ClusterConfig
    spec:
      network:
        provider: calico
