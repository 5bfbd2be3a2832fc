# A standalone cluster.
apiVersion: k0smotron.io/v1beta1
kind: Cluster
metadata: {name: ${NAME}, namespace: "${NAMESPACE:=default}", annotations: {example.com/internal: "true"}}
spec:
  replicas: ${REPLICAS:-1}
  version: ${VERSION}-k0s.0 # Set by the pipeline.
  # For the cloud controller.
  controllerPlaneFlags: [--enable-cloud-provider, --enable-dynamic-config]
  kineDataSourceURL: postgres://kine:${PASSWORD}@db/kine
  # A comment on a removed field.
  persistence: {type: pvc}
  service:
    type: LoadBalancer
    apiPort: 6443
    labels: {pool: public}
    externalTrafficPolicy: Local
---
apiVersion: k0smotron.io/v1beta1
kind: JoinTokenRequest
metadata: {name: edge, namespace: "${NAMESPACE:=default}"}
spec:
  clusterRef: {name: ${NAME}, namespace: "${NAMESPACE:=default}"}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata: {name: api}
spec:
  scaleTargetRef: {apiVersion: k0smotron.io/v1beta1, kind: Cluster, name: ${NAME}}
---
apiVersion: controlplane.cluster.x-k8s.io/v1beta1
kind: K0smotronControlPlane
metadata: {name: pinned}
spec:
  image: mirror.example/k0s:v1.36.3-k0s.2
  replicas: 4
  # The datastore.
  etcd:
    image: mirror.example/etcd:v3.5.13
    defragJob: {enabled: true}
    persistence: {size: 500Mi}
    resources: &small
      requests: {cpu: 100m}
  resources:
    <<: *small
    limits: {memory: 2Gi}
