# kine with a ClusterIP Service.
cluster: {metadata: {name: tiger}}
controlPlane:
  metadata: {name: tiger}
  spec:
    version: v1.36.3+k0s.2
    storage: {type: kine, kine: {dataSourceSecretName: database}}
    resources: {requests: {cpu: "2", memory: 2Gi}, limits: {memory: 4Gi}}
clusterIP: 10.213.0.17
dataSource: postgres://user:password@database:5432/tiger
