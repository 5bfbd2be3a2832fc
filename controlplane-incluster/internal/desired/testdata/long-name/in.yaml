# A 63-character name, most optional fields, and a load balancer with a host name.
cluster: {metadata: {name: a-name-that-has-exactly-sixty-three-characters-which-is-a-limit}}
controlPlane:
  metadata: {name: a-name-that-has-exactly-sixty-three-characters-which-is-a-limit}
  spec:
    version: v1.35.7+k0s.0
    service: {type: LoadBalancer, apiPort: 443, konnectivityPort: 8443}
    storage:
      etcd:
        image: registry.example.org/etcd:v3.6.13
        persistence: {storageClass: fast, size: 10Gi}
        resources: {requests: {cpu: "1", memory: 1Gi}}
    backup: {claimName: snapshots, schedule: "@daily", keep: 3}
    restoreFrom: {claimName: snapshots, snapshot: lion/20261220T101500Z-48213.db}
    mounts:
    - {path: /var/lib/k0s/audit, configMap: {name: audit, defaultMode: 420}}
    - {path: /srv/data, readOnly: true, persistentVolumeClaim: {claimName: data}}
    manifests: [{name: cni, configMap: {name: cni}}, {name: big, persistentVolumeClaim: {claimName: big}}]
    podMetadata: {labels: {team: cats}, annotations: {example.org/exempt: "true"}}
    nodeSelector: {pool: control-planes}
    tolerations: [{key: control-planes, operator: Exists}]
    priorityClassName: high
    imagePullSecrets: [{name: login}]
    serviceAccount: cats
serviceStatus: {loadBalancer: {ingress: [{hostname: lb.example.org}]}}
clusterIP: 10.213.0.17
