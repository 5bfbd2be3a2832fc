# Guide: https://github.com/k0smotron/k0smotron/blob/main/docs/hosted/standalone.md
#
# Infrastructure provider: none; machines join with the token in the Secret <cluster>-join-token
# CNI: Calico, which needs UDP 4789 between Nodes
# Ports: 30443 (API) and 30132 (konnectivity) on the load balancer, or two allocated node ports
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
  replicas: ${CONTROL_PLANE_MACHINE_COUNT}
  version: ${KUBERNETES_VERSION}
  k0sBuild: ${K0S_BUILD:=0}
  service:
    type: ${SERVICE_TYPE:=LoadBalancer}
  controlPlaneFlags:
  # Use metrics-server for a cluster without Nodes. The default changes nothing, because update-prober never runs.
  - --disable-components=${DISABLE_COMPONENTS:=update-prober}
  k0sConfig:
    apiVersion: k0s.k0sproject.io/v1beta1
    kind: ClusterConfig
    spec:
      network:
        provider: calico
---
# Ready becomes False when the token expires. With Flux, see docs/gitops.md.
apiVersion: k0smotron.io/v1beta2
kind: JoinTokenRequest
metadata:
  name: ${CLUSTER_NAME}-join-token
spec:
  clusterName: ${CLUSTER_NAME}
  expiry: ${JOIN_TOKEN_EXPIRY:=24h}
