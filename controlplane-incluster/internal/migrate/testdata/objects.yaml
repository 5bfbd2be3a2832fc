- apiVersion: controlplane.cluster.x-k8s.io/v1beta2
  kind: K0smotronControlPlane
  metadata:
    annotations:
      cluster.x-k8s.io/paused: k0smotron-migrate
    finalizers: []
    name: hosted
    namespace: default
    uid: "14"
  spec:
    image: quay.io/k0sproject/k0s
    k0sConfig:
      spec:
        api:
          sans:
          - kmc-hosted-lb.default.svc.cluster.local
    replicas: 3
    restoreFrom:
      claimName: hosted-migration
      newerSnapshots: Ignore
      snapshot: final.db
    service:
      apiPort: 30443
      konnectivityPort: 30132
      name: kmc-hosted-lb
      type: LoadBalancer
    storage:
      etcd:
        autoDeletePVCs: false
        image: mirror/etcd:v3.7.1
        replicas: 3
    version: v1.36.3-k0s.0
- metadata:
    labels:
      app.kubernetes.io/created-by: k0smotron-migrate
    name: hosted-migration
    namespace: default
  spec:
    accessModes:
    - ReadWriteOnce
    resources:
      requests:
        storage: 10Gi
  status: {}
- metadata:
    labels:
      app.kubernetes.io/created-by: k0smotron-migrate
    name: hosted-migration
    namespace: default
  spec:
    backoffLimit: 2
    template:
      metadata:
        labels:
          app.kubernetes.io/created-by: k0smotron-migrate
      spec:
        automountServiceAccountToken: false
        containers:
        - command:
          - etcdutl
          - snapshot
          - status
          - --write-out=json
          - /snapshots/final.db
          image: mirror/etcd:v3.7.1
          name: status
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
          - mountPath: /snapshots
            name: snapshots
          - mountPath: /pki
            name: pki
            readOnly: true
        enableServiceLinks: false
        initContainers:
        - command:
          - etcdctl
          - --endpoints=https://kmc-hosted-etcd-0.kmc-hosted-etcd.default.svc:2379
          - --dial-timeout=30s
          - --cacert=/pki/ca.crt
          - --cert=/pki/tls.crt
          - --key=/pki/tls.key
          - get
          - health
          image: mirror/etcd:v3.7.1
          name: get
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
          - mountPath: /snapshots
            name: snapshots
          - mountPath: /pki
            name: pki
            readOnly: true
        - command:
          - etcdctl
          - --endpoints=https://kmc-hosted-etcd-0.kmc-hosted-etcd.default.svc:2379
          - --dial-timeout=30s
          - --cacert=/pki/ca.crt
          - --cert=/pki/tls.crt
          - --key=/pki/tls.key
          - snapshot
          - save
          - /snapshots/final.db
          image: mirror/etcd:v3.7.1
          name: snapshot
          resources:
            requests:
              cpu: 100m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
          - mountPath: /snapshots
            name: snapshots
          - mountPath: /pki
            name: pki
            readOnly: true
        restartPolicy: Never
        securityContext:
          fsGroup: 65532
          fsGroupChangePolicy: OnRootMismatch
          runAsGroup: 65532
          runAsNonRoot: true
          runAsUser: 65532
          seccompProfile:
            type: RuntimeDefault
        volumes:
        - name: snapshots
          persistentVolumeClaim:
            claimName: hosted-migration
        - name: pki
          projected:
            defaultMode: 288
            sources:
            - secret:
                name: hosted-apiserver-etcd-client
            - secret:
                items:
                - key: tls.crt
                  path: ca.crt
                name: hosted-etcd
  status: {}
- - apiVersion: controlplane.cluster.x-k8s.io/v1beta2
    kind: K0smotronControlPlane
    metadata:
      annotations:
        cluster.x-k8s.io/paused: k0smotron-migrate
        k0smotron.io/adopt-database: c9ae806fe6b96f1d
      labels:
        app.kubernetes.io/created-by: k0smotron-migrate
      name: standalone
      namespace: default
      uid: "30"
    spec:
      externalAddress: standalone.example.org
      image: quay.io/k0sproject/k0s
      k0sConfig:
        spec:
          api:
            sans:
            - kmc-standalone-lb.default.svc.cluster.local
      mounts:
      - configMap:
          name: files
        path: /files
      service:
        apiPort: 30443
        konnectivityPort: 30132
        name: kmc-standalone-lb
        type: LoadBalancer
      storage:
        kine:
          dataSourceSecretName: standalone-kine-datasource
        type: kine
      version: v1.36.3-k0s.0
  - apiVersion: cluster.x-k8s.io/v1beta2
    kind: Cluster
    metadata:
      labels:
        app.kubernetes.io/created-by: k0smotron-migrate
      name: standalone
      namespace: default
    spec:
      controlPlaneRef:
        apiGroup: controlplane.cluster.x-k8s.io
        kind: K0smotronControlPlane
        name: standalone
      infrastructureRef:
        apiGroup: controlplane.cluster.x-k8s.io
        kind: K0smotronControlPlane
        name: standalone
      paused: true
  - apiVersion: v1
    kind: Secret
    metadata:
      labels:
        app.kubernetes.io/created-by: k0smotron-migrate
      name: standalone-kine-datasource
      namespace: default
    stringData:
      K0SMOTRON_KINE_DATASOURCE_URL: postgres://user:password@db/standalone
