---
apiVersion: v1
kind: Service
metadata:
  annotations:
    example.org/pool: cages
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    k0smotron.io/role: api
  name: tiger-api
  namespace: zoo
spec:
  loadBalancerClass: example.org/balancer
  ports:
  - name: api
    port: 30443
    protocol: TCP
    targetPort: api
  - name: konnectivity
    port: 30132
    protocol: TCP
    targetPort: konnectivity
  selector:
    cluster.x-k8s.io/cluster-name: tiger
    k0smotron.io/role: controlplane
  type: LoadBalancer
status:
  loadBalancer: {}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    k0smotron.io/role: controlplane
  name: tiger-controlplane
  namespace: zoo
spec:
  replicas: 1
  revisionHistoryLimit: 1
  selector:
    matchLabels:
      cluster.x-k8s.io/cluster-name: tiger
      k0smotron.io/role: controlplane
  strategy:
    rollingUpdate:
      maxSurge: 1
      maxUnavailable: 0
    type: RollingUpdate
  template:
    metadata:
      annotations:
        k0smotron.io/inputs: '{"v":1,"kubeconfigGeneration":"1"}'
      labels:
        cluster.x-k8s.io/cluster-name: tiger
        k0smotron.io/role: controlplane
    spec:
      automountServiceAccountToken: false
      containers:
      - args:
        - --config=/var/lib/k0s/k0s.yaml
        - --enable-dynamic-config
        - --disable-components=autopilot,control-api,coredns,metrics-server,update-prober
        - --logging=kube-apiserver=2
        command:
        - k0s
        - controller
        env:
        - name: GODEBUG
          value: memprofilerate=0
        - name: GOGC
          value: "25"
        - name: KUBE-APISERVER_GOGC
          value: "50"
        - name: KINE_GOGC
          value: "50"
        - name: KONNECTIVITY_GOGC
          value: "50"
        image: ghcr.io/k0sproject/k0s:v1.36.3-k0s.2
        lifecycle:
          preStop:
            sleep:
              seconds: 3
        livenessProbe:
          failureThreshold: 6
          httpGet:
            path: /livez
            port: 9444
            scheme: HTTP
          periodSeconds: 10
          timeoutSeconds: 5
        name: k0s
        ports:
        - containerPort: 6443
          name: api
          protocol: TCP
        - containerPort: 8132
          name: konnectivity
          protocol: TCP
        readinessProbe:
          failureThreshold: 3
          httpGet:
            path: /readyz
            port: 9444
            scheme: HTTP
          periodSeconds: 2
          timeoutSeconds: 5
        resources:
          requests:
            cpu: 200m
            ephemeral-storage: 512Mi
            memory: 512Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            add:
            - CHOWN
            - DAC_OVERRIDE
            - FOWNER
            - KILL
            - SETGID
            - SETUID
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsGroup: 0
          runAsNonRoot: false
          runAsUser: 0
        startupProbe:
          failureThreshold: 300
          httpGet:
            path: /livez
            port: 9444
            scheme: HTTP
          periodSeconds: 1
          timeoutSeconds: 5
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /var/lib/k0s
          name: data
        - mountPath: /run
          name: run
        - mountPath: /tmp
          name: tmp
      - args:
        - --listen=:9444
        - --api-port=6443
        - --pki=/files/pki
        - --storage=/identity/storage
        - --allowed-egress=
        - --egress=/run/egress.sock
        - --peers=tiger-k0s-peers.zoo.svc
        - --manifests=/var/lib/k0s/manifests
        - --etcd=
        - --manifest-sources=/manifests
        - --database=
        - --database-owner=
        command:
        - /sidecar
        - health
        env:
        - name: GOGC
          value: "25"
        - name: GODEBUG
          value: memprofilerate=0
        image: registry.example.org/manager:v0.1.0
        name: health
        resources:
          limits:
            cpu: "1"
            memory: 128Mi
          requests:
            cpu: 10m
            memory: 32Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsGroup: 0
          runAsNonRoot: false
          runAsUser: 0
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /var/lib/k0s/manifests
          name: data
          subPath: manifests
        - mountPath: /run
          name: run
        - mountPath: /files
          name: files
          readOnly: true
        - mountPath: /identity
          name: identity
          readOnly: true
        - mountPath: /manifests/secret
          name: manifest-secret
          readOnly: true
      enableServiceLinks: false
      hostname: k0s
      initContainers:
      - args:
        - --from=/files
        - --to=/var/lib/k0s
        - --hold-manifests=kubeproxy
        command:
        - /sidecar
        - copy-files
        env:
        - name: POD_UID
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.uid
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.namespace
        - name: K0SMOTRON_NAMESPACE_HASH
          value: 24fe93c9e17cb804
        image: registry.example.org/manager:v0.1.0
        name: copy-files
        resources:
          limits:
            cpu: "1"
            memory: 128Mi
          requests:
            cpu: 10m
            memory: 32Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsGroup: 0
          runAsNonRoot: false
          runAsUser: 0
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /files
          name: files
          readOnly: true
        - mountPath: /var/lib/k0s
          name: data
      securityContext:
        fsGroup: 0
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: default
      terminationGracePeriodSeconds: 45
      tolerations:
      - effect: NoExecute
        key: node.kubernetes.io/not-ready
        operator: Exists
        tolerationSeconds: 10
      - effect: NoExecute
        key: node.kubernetes.io/unreachable
        operator: Exists
        tolerationSeconds: 10
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            cluster.x-k8s.io/cluster-name: tiger
            k0smotron.io/role: controlplane
        maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
      - labelSelector:
          matchLabels:
            cluster.x-k8s.io/cluster-name: tiger
            k0smotron.io/role: controlplane
        maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
      volumes:
      - emptyDir: {}
        name: data
      - emptyDir:
          medium: Memory
        name: run
      - emptyDir: {}
        name: tmp
      - name: identity
        secret:
          defaultMode: 292
          secretName: tiger-identity
      - name: manifest-secret
        secret:
          defaultMode: 256
          optional: true
          secretName: tiger-k0s-manifests
      - name: files
        secret:
          defaultMode: 256
          items:
          - key: apiserver-etcd-client.crt
            path: pki/apiserver-etcd-client.crt
          - key: apiserver-etcd-client.key
            path: pki/apiserver-etcd-client.key
          - key: ca.crt
            path: pki/ca.crt
          - key: ca.key
            path: pki/ca.key
          - key: client-ca.crt
            path: pki/client-ca.crt
          - key: egress.conf
            path: pki/egress.conf
          - key: endpoint.yaml
            path: manifests/k0smotron_endpoint/endpoint.yaml
          - key: etcd-ca.crt
            path: pki/etcd-ca.crt
          - key: front-proxy-ca.crt
            path: pki/front-proxy-ca.crt
          - key: front-proxy-ca.key
            path: pki/front-proxy-ca.key
          - key: k0s.yaml
            path: k0s.yaml
          - key: sa.key
            path: pki/sa.key
          - key: sa.pub
            path: pki/sa.pub
          secretName: tiger-k0s-172a6a64fe
status: {}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    k0smotron.io/role: controlplane
  name: tiger-controlplane
  namespace: zoo
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      cluster.x-k8s.io/cluster-name: tiger
      k0smotron.io/role: controlplane
  unhealthyPodEvictionPolicy: AlwaysAllow
status:
  currentHealthy: 0
  desiredHealthy: 0
  disruptionsAllowed: 0
  expectedPods: 0
---
apiVersion: v1
kind: Service
metadata:
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    k0smotron.io/role: etcd
  name: tiger-etcd
  namespace: zoo
spec:
  ports:
  - name: client
    port: 2379
    protocol: TCP
    targetPort: client
  publishNotReadyAddresses: true
  selector:
    cluster.x-k8s.io/cluster-name: tiger
    k0smotron.io/role: etcd
  type: ClusterIP
status:
  loadBalancer: {}
---
apiVersion: v1
kind: Service
metadata:
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    k0smotron.io/role: etcd-peers
  name: tiger-etcd-peers
  namespace: zoo
spec:
  clusterIP: None
  ports:
  - name: peer
    port: 2380
    protocol: TCP
    targetPort: peer
  publishNotReadyAddresses: true
  selector:
    cluster.x-k8s.io/cluster-name: tiger
    k0smotron.io/role: etcd
status:
  loadBalancer: {}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    k0smotron.io/role: etcd
  name: tiger-etcd
  namespace: zoo
spec:
  podManagementPolicy: Parallel
  replicas: 1
  revisionHistoryLimit: 1
  selector:
    matchLabels:
      cluster.x-k8s.io/cluster-name: tiger
      k0smotron.io/role: etcd
  serviceName: tiger-etcd-peers
  template:
    metadata:
      annotations:
        k0smotron.io/inputs: '{"v":1,"caExpiry":"0001-01-01T00:00:00Z"}'
      labels:
        cluster.x-k8s.io/cluster-name: tiger
        k0smotron.io/quorum: etcd
        k0smotron.io/role: etcd
    spec:
      automountServiceAccountToken: false
      containers:
      - args:
        - --data-dir=/var/lib/etcd/data
        - --listen-client-urls=https://0.0.0.0:2379
        - --listen-client-http-urls=https://127.0.0.1:2383
        - --listen-peer-urls=https://0.0.0.0:2380
        - --initial-cluster-token=zoo-tiger
        - --listen-metrics-urls=http://0.0.0.0:2381
        - --client-cert-auth=true
        - --trusted-ca-file=/etc/etcd/pki/ca.crt
        - --cert-file=/etc/etcd/pki/server.crt
        - --key-file=/etc/etcd/pki/server.key
        - --peer-client-cert-auth=true
        - --peer-trusted-ca-file=/var/lib/etcd/data/member/checked/ca.crt
        - --peer-cert-file=/etc/etcd/pki/peer.crt
        - --peer-key-file=/etc/etcd/pki/peer.key
        - --peer-skip-client-san-verification=true
        - --max-learners=4
        - --quota-backend-bytes=2147483648
        - --auto-compaction-mode=periodic
        - --auto-compaction-retention=1h
        - --snapshot-count=10000
        command:
        - etcd
        env:
        - name: ETCD_NAME
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.name
        - name: ETCD_INITIAL_ADVERTISE_PEER_URLS
          value: https://$(ETCD_NAME).tiger-etcd-peers.zoo.svc:2380
        - name: ETCD_ADVERTISE_CLIENT_URLS
          value: https://$(ETCD_NAME).tiger-etcd-peers.zoo.svc:2379
        - name: ETCD_INITIAL_CLUSTER
          value: $(ETCD_NAME)=$(ETCD_INITIAL_ADVERTISE_PEER_URLS)
        - name: ETCD_INITIAL_CLUSTER_STATE
          value: new
        - name: GODEBUG
          value: memprofilerate=0
        - name: GOGC
          value: "50"
        image: quay.io/coreos/etcd:v3.6.14
        lifecycle:
          preStop:
            sleep:
              seconds: 1
        livenessProbe:
          failureThreshold: 18
          httpGet:
            path: /livez
            port: 2381
            scheme: HTTP
          periodSeconds: 10
          timeoutSeconds: 5
        name: etcd
        ports:
        - containerPort: 2379
          name: client
          protocol: TCP
        - containerPort: 2380
          name: peer
          protocol: TCP
        - containerPort: 2381
          name: metrics
          protocol: TCP
        readinessProbe:
          failureThreshold: 3
          httpGet:
            path: /readyz
            port: 2381
            scheme: HTTP
          periodSeconds: 2
          timeoutSeconds: 5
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
        startupProbe:
          failureThreshold: 300
          httpGet:
            path: /livez
            port: 2381
            scheme: HTTP
          periodSeconds: 1
          timeoutSeconds: 5
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /var/lib/etcd
          name: data
        - mountPath: /etc/etcd/pki
          name: certificates
          readOnly: true
      - args:
        - --endpoint=https://127.0.0.1:2379
        - --pki=/etc/etcd/pki
        - --listen=:2382
        command:
        - /sidecar
        - maintain
        env:
        - name: GOGC
          value: "25"
        - name: GODEBUG
          value: memprofilerate=0
        image: registry.example.org/manager:v0.1.0
        name: maintain
        ports:
        - containerPort: 2382
          name: maintenance
          protocol: TCP
        resources:
          limits:
            cpu: "1"
            memory: 128Mi
          requests:
            cpu: 10m
            memory: 32Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /etc/etcd/pki
          name: certificates
          readOnly: true
      enableServiceLinks: false
      initContainers:
      - args:
        - --data=/var/lib/etcd/data
        - --storage=/identity/storage
        - --members=https://tiger-etcd.zoo.svc:2379
        - --pki=/etc/etcd/pki
        - --peer-url=$(ETCD_INITIAL_ADVERTISE_PEER_URLS)
        - --state=$(ETCD_INITIAL_CLUSTER_STATE)
        command:
        - /manager
        - check-data
        env:
        - name: ETCD_NAME
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.name
        - name: ETCD_INITIAL_ADVERTISE_PEER_URLS
          value: https://$(ETCD_NAME).tiger-etcd-peers.zoo.svc:2380
        - name: ETCD_ADVERTISE_CLIENT_URLS
          value: https://$(ETCD_NAME).tiger-etcd-peers.zoo.svc:2379
        - name: ETCD_INITIAL_CLUSTER
          value: $(ETCD_NAME)=$(ETCD_INITIAL_ADVERTISE_PEER_URLS)
        - name: ETCD_INITIAL_CLUSTER_STATE
          value: new
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.namespace
        - name: K0SMOTRON_NAMESPACE_HASH
          value: 24fe93c9e17cb804
        image: registry.example.org/manager:v0.1.0
        name: check-data
        resources:
          limits:
            cpu: "1"
            memory: 128Mi
          requests:
            cpu: 10m
            memory: 32Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /var/lib/etcd
          name: data
        - mountPath: /identity
          name: identity
          readOnly: true
        - mountPath: /etc/etcd/pki
          name: certificates
          readOnly: true
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: default
      terminationGracePeriodSeconds: 3
      topologySpreadConstraints:
      - labelSelector:
          matchLabels:
            cluster.x-k8s.io/cluster-name: tiger
            k0smotron.io/role: etcd
        maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
      - labelSelector:
          matchLabels:
            cluster.x-k8s.io/cluster-name: tiger
            k0smotron.io/role: etcd
        maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: ScheduleAnyway
      volumes:
      - name: certificates
        secret:
          defaultMode: 288
          secretName: tiger-etcd-server
      - name: identity
        secret:
          defaultMode: 292
          secretName: tiger-identity
  updateStrategy:
    type: RollingUpdate
  volumeClaimTemplates:
  - metadata:
      labels:
        cluster.x-k8s.io/cluster-name: tiger
        k0smotron.io/role: etcd
      name: data
    spec:
      accessModes:
      - ReadWriteOnce
      resources:
        requests:
          storage: 5Gi
    status: {}
status:
  availableReplicas: 0
  replicas: 0
---
apiVersion: batch/v1
kind: Job
metadata:
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    k0smotron.io/role: backup
  name: tiger-backup-54d00d8677
  namespace: zoo
spec:
  activeDeadlineSeconds: 3600
  backoffLimit: 1
  podFailurePolicy:
    rules:
    - action: Ignore
      onPodConditions:
      - status: "True"
        type: DisruptionTarget
  template:
    metadata:
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
        karpenter.sh/do-not-disrupt: "true"
      labels:
        cluster.x-k8s.io/cluster-name: tiger
        k0smotron.io/role: backup
    spec:
      affinity:
        podAffinity: {}
      automountServiceAccountToken: false
      containers:
      - args:
        - --url=s3://backups?region=eu-central-1
        - --credentials=/credentials
        - --volume=/snapshots
        - --work=/scratch
        - --keep=7
        - --keep-days=7
        command:
        - /bucket
        - mark-verified
        env:
        - name: ENCRYPTION_KEY
          valueFrom:
            secretKeyRef:
              key: encryption-key
              name: backups
        image: registry.example.org/manager:v0.1.0
        livenessProbe:
          exec:
            command:
            - /manager
            - --help
          initialDelaySeconds: 3600
          periodSeconds: 60
        name: mark-verified
        readinessProbe:
          exec:
            command:
            - /manager
            - --help
          initialDelaySeconds: 3600
          periodSeconds: 10
        resources:
          limits:
            cpu: "1"
            memory: 512Mi
          requests:
            cpu: 50m
            memory: 64Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsGroup: 65532
          runAsNonRoot: true
          runAsUser: 65532
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /credentials
          name: credentials
          readOnly: true
        - mountPath: /snapshots
          name: snapshots
        - mountPath: /scratch
          name: scratch
      enableServiceLinks: false
      hostAliases:
      - hostnames:
        - tiger-etcd.zoo.svc
        ip: 127.0.0.1
      hostname: k0s
      initContainers:
      - args:
        - --from=/files
        - --to=/var/lib/k0s
        - --hold-manifests=kubeproxy
        command:
        - /sidecar
        - copy-files
        env:
        - name: POD_UID
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.uid
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.namespace
        - name: K0SMOTRON_NAMESPACE_HASH
          value: 24fe93c9e17cb804
        image: registry.example.org/manager:v0.1.0
        name: copy-files
        resources:
          limits:
            cpu: "1"
            memory: 128Mi
          requests:
            cpu: 10m
            memory: 32Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsGroup: 0
          runAsNonRoot: false
          runAsUser: 0
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /files
          name: files
          readOnly: true
        - mountPath: /var/lib/k0s
          name: data
      - args:
        - --endpoint=https://tiger-etcd.zoo:2379
        - --certificates=/etc/etcd/pki
        - --pki=/files/pki
        - --storage=/identity/storage
        - --volume=/snapshots
        - --work=/scratch
        - --prefix=/tiger
        - --dir=dir
        - --report=/dev/termination-log
        command:
        - /manager
        - snapshot
        env:
        - name: ENCRYPTION_KEY
          valueFrom:
            secretKeyRef:
              key: encryption-key
              name: backups
        image: registry.example.org/manager:v0.1.0
        name: snapshot
        resources:
          limits:
            cpu: "1"
            memory: 512Mi
          requests:
            cpu: 50m
            memory: 64Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsGroup: 65532
          runAsNonRoot: true
          runAsUser: 65532
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /etc/etcd/pki
          name: certificates
          readOnly: true
        - mountPath: /files
          name: files
          readOnly: true
        - mountPath: /identity
          name: identity
          readOnly: true
        - mountPath: /snapshots
          name: snapshots
        - mountPath: /scratch
          name: scratch
      - args:
        - --url=s3://backups?region=eu-central-1
        - --credentials=/credentials
        - --volume=/snapshots
        - --work=/scratch
        command:
        - /bucket
        - upload
        env:
        - name: ENCRYPTION_KEY
          valueFrom:
            secretKeyRef:
              key: encryption-key
              name: backups
        image: registry.example.org/manager:v0.1.0
        name: upload
        resources:
          limits:
            cpu: "1"
            memory: 512Mi
          requests:
            cpu: 50m
            memory: 64Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsGroup: 65532
          runAsNonRoot: true
          runAsUser: 65532
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /credentials
          name: credentials
          readOnly: true
        - mountPath: /snapshots
          name: snapshots
        - mountPath: /scratch
          name: scratch
      - args:
        - /scratch/snapshot.db
        - --data-dir=/scratch/data
        command:
        - etcdutl
        - snapshot
        - restore
        image: quay.io/coreos/etcd:v3.6.14
        name: restore
        resources:
          limits:
            cpu: "1"
            memory: 512Mi
          requests:
            cpu: 50m
            memory: 64Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsGroup: 65532
          runAsNonRoot: true
          runAsUser: 65532
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /snapshots
          name: snapshots
          readOnly: true
        - mountPath: /scratch
          name: scratch
      - args:
        - --data-dir=/var/lib/etcd/data
        - --listen-client-urls=https://0.0.0.0:2379
        - --listen-client-http-urls=https://127.0.0.1:2383
        - --listen-peer-urls=https://0.0.0.0:2380
        - --initial-cluster-token=zoo-tiger
        - --listen-metrics-urls=http://0.0.0.0:2381
        - --client-cert-auth=true
        - --trusted-ca-file=/etc/etcd/pki/ca.crt
        - --cert-file=/etc/etcd/pki/server.crt
        - --key-file=/etc/etcd/pki/server.key
        - --peer-client-cert-auth=true
        - --peer-trusted-ca-file=/etc/etcd/pki/ca.crt
        - --peer-cert-file=/etc/etcd/pki/peer.crt
        - --peer-key-file=/etc/etcd/pki/peer.key
        - --peer-skip-client-san-verification=true
        - --max-learners=4
        - --quota-backend-bytes=2147483648
        - --auto-compaction-mode=periodic
        - --auto-compaction-retention=1h
        - --snapshot-count=10000
        command:
        - etcd
        env:
        - name: ETCD_NAME
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.name
        - name: ETCD_INITIAL_ADVERTISE_PEER_URLS
          value: https://$(ETCD_NAME).tiger-etcd-peers.zoo.svc:2380
        - name: ETCD_ADVERTISE_CLIENT_URLS
          value: https://$(ETCD_NAME).tiger-etcd-peers.zoo.svc:2379
        - name: ETCD_INITIAL_CLUSTER
          value: $(ETCD_NAME)=$(ETCD_INITIAL_ADVERTISE_PEER_URLS)
        - name: ETCD_INITIAL_CLUSTER_STATE
          value: new
        - name: GODEBUG
          value: memprofilerate=0
        - name: GOGC
          value: "50"
        image: quay.io/coreos/etcd:v3.6.14
        name: etcd
        resources:
          limits:
            ephemeral-storage: 1920Mi
          requests:
            cpu: 50m
            ephemeral-storage: 640Mi
            memory: 64Mi
        restartPolicy: Always
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsGroup: 65532
          runAsNonRoot: true
          runAsUser: 65532
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /var/lib/etcd
          name: scratch
        - mountPath: /etc/etcd/pki
          name: certificates
          readOnly: true
      - args:
        - --certificates=/etc/etcd/pki
        - --prefix=/tiger
        - --config=/var/lib/k0s/k0s.yaml
        command:
        - /manager
        - prepare-verify
        image: registry.example.org/manager:v0.1.0
        name: prepare-verify
        resources:
          limits:
            cpu: "1"
            memory: 512Mi
          requests:
            cpu: 50m
            memory: 64Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsGroup: 0
          runAsNonRoot: false
          runAsUser: 0
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /etc/etcd/pki
          name: certificates
          readOnly: true
        - mountPath: /var/lib/k0s
          name: data
      - args:
        - --config=/var/lib/k0s/k0s.yaml
        - --enable-dynamic-config
        - --disable-components=applier-manager,autopilot,control-api,coredns,csr-approver,endpoint-reconciler,helm,konnectivity-server,kube-controller-manager,kube-proxy,kube-scheduler,metrics-server,network-provider,node-role,system-rbac,update-prober,windows-node
        - --logging=kube-apiserver=2
        command:
        - k0s
        - controller
        env:
        - name: GODEBUG
          value: memprofilerate=0
        - name: GOGC
          value: "25"
        - name: KUBE-APISERVER_GOGC
          value: "50"
        - name: KINE_GOGC
          value: "50"
        - name: KONNECTIVITY_GOGC
          value: "50"
        image: ghcr.io/k0sproject/k0s:v1.36.3-k0s.2
        name: k0s
        resources:
          requests:
            cpu: 50m
            memory: 384Mi
        restartPolicy: Always
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            add:
            - CHOWN
            - DAC_OVERRIDE
            - FOWNER
            - KILL
            - SETGID
            - SETUID
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsGroup: 0
          runAsNonRoot: false
          runAsUser: 0
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /var/lib/k0s
          name: data
        - mountPath: /run
          name: run
        - mountPath: /tmp
          name: tmp
      - args:
        - --endpoint=https://127.0.0.1:2379
        - --certificates=/etc/etcd/pki
        - --pki=/files/pki
        - --storage=/identity/storage
        - --volume=/snapshots
        - --work=/scratch
        - --keep=7
        - --keep-days=7
        - --prefix=/tiger
        - --api-port=6443
        command:
        - /manager
        - verify
        image: registry.example.org/manager:v0.1.0
        name: verify
        resources:
          limits:
            cpu: "1"
            memory: 512Mi
          requests:
            cpu: 50m
            memory: 64Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsGroup: 65532
          runAsNonRoot: true
          runAsUser: 65532
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /etc/etcd/pki
          name: certificates
          readOnly: true
        - mountPath: /files
          name: files
          readOnly: true
        - mountPath: /identity
          name: identity
          readOnly: true
        - mountPath: /snapshots
          name: snapshots
        - mountPath: /scratch
          name: scratch
      restartPolicy: Never
      securityContext:
        fsGroup: 0
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: default
      terminationGracePeriodSeconds: 1
      tolerations:
      - effect: NoExecute
        key: node.kubernetes.io/not-ready
        operator: Exists
        tolerationSeconds: 10
      - effect: NoExecute
        key: node.kubernetes.io/unreachable
        operator: Exists
        tolerationSeconds: 10
      volumes:
      - emptyDir:
          sizeLimit: 1920Mi
        name: data
      - emptyDir:
          medium: Memory
        name: run
      - emptyDir:
          sizeLimit: 1920Mi
        name: tmp
      - name: identity
        secret:
          defaultMode: 292
          secretName: tiger-identity
      - name: manifest-secret
        secret:
          defaultMode: 256
          optional: true
          secretName: tiger-k0s-manifests
      - name: files
        secret:
          defaultMode: 256
          items:
          - key: apiserver-etcd-client.crt
            path: pki/apiserver-etcd-client.crt
          - key: apiserver-etcd-client.key
            path: pki/apiserver-etcd-client.key
          - key: ca.crt
            path: pki/ca.crt
          - key: ca.key
            path: pki/ca.key
          - key: client-ca.crt
            path: pki/client-ca.crt
          - key: egress.conf
            path: pki/egress.conf
          - key: endpoint.yaml
            path: manifests/k0smotron_endpoint/endpoint.yaml
          - key: etcd-ca.crt
            path: pki/etcd-ca.crt
          - key: front-proxy-ca.crt
            path: pki/front-proxy-ca.crt
          - key: front-proxy-ca.key
            path: pki/front-proxy-ca.key
          - key: k0s.yaml
            path: k0s.yaml
          - key: sa.key
            path: pki/sa.key
          - key: sa.pub
            path: pki/sa.pub
          secretName: tiger-k0s-172a6a64fe
      - name: certificates
        secret:
          defaultMode: 288
          secretName: tiger-etcd-server
      - emptyDir:
          sizeLimit: 1920Mi
        name: scratch
      - emptyDir:
          sizeLimit: 1920Mi
        name: snapshots
      - name: credentials
        secret:
          defaultMode: 288
          optional: true
          secretName: backups
  ttlSecondsAfterFinished: 3600
status: {}
---
apiVersion: batch/v1
kind: Job
metadata:
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    k0smotron.io/role: backup
  name: tiger-backup-20f65c2867
  namespace: zoo
spec:
  activeDeadlineSeconds: 600
  backoffLimit: 1
  podFailurePolicy:
    rules:
    - action: Ignore
      onPodConditions:
      - status: "True"
        type: DisruptionTarget
  template:
    metadata:
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
        karpenter.sh/do-not-disrupt: "true"
      labels:
        cluster.x-k8s.io/cluster-name: tiger
        k0smotron.io/role: backup
    spec:
      affinity: {}
      automountServiceAccountToken: false
      containers:
      - args:
        - --url=s3://backups?region=eu-central-1
        - --credentials=/credentials
        - --dir=dir
        - --report=/dev/termination-log
        - --timeout=2m
        command:
        - /bucket
        - list-snapshots
        env:
        - name: ENCRYPTION_KEY
          valueFrom:
            secretKeyRef:
              key: encryption-key
              name: backups
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.namespace
        - name: K0SMOTRON_NAMESPACE_HASH
          value: 24fe93c9e17cb804
        image: registry.example.org/manager:v0.1.0
        livenessProbe:
          exec:
            command:
            - /manager
            - --help
          initialDelaySeconds: 600
          periodSeconds: 60
        name: list-snapshots
        readinessProbe:
          exec:
            command:
            - /manager
            - --help
          initialDelaySeconds: 600
          periodSeconds: 10
        resources:
          limits:
            cpu: "1"
            memory: 512Mi
          requests:
            cpu: 50m
            memory: 64Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsGroup: 65532
          runAsNonRoot: true
          runAsUser: 65532
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /credentials
          name: credentials
          readOnly: true
      enableServiceLinks: false
      restartPolicy: Never
      securityContext:
        fsGroup: 0
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: default
      terminationGracePeriodSeconds: 1
      volumes:
      - emptyDir:
          sizeLimit: 640Mi
        name: snapshots
      - name: credentials
        secret:
          defaultMode: 288
          optional: true
          secretName: backups
  ttlSecondsAfterFinished: 3600
status: {}
---
apiVersion: batch/v1
kind: Job
metadata:
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    k0smotron.io/role: restore
  name: tiger-restore-62a96ca7ff
  namespace: zoo
spec:
  activeDeadlineSeconds: 3600
  backoffLimit: 2
  podFailurePolicy:
    rules:
    - action: Ignore
      onPodConditions:
      - status: "True"
        type: DisruptionTarget
  template:
    metadata:
      annotations:
        cluster-autoscaler.kubernetes.io/safe-to-evict: "false"
        karpenter.sh/do-not-disrupt: "true"
      labels:
        cluster.x-k8s.io/cluster-name: tiger
        k0smotron.io/role: restore
    spec:
      affinity: {}
      automountServiceAccountToken: false
      containers:
      - args:
        - --staging=/var/lib/etcd/restoring
        - --to=/var/lib/etcd/data
        - --storage=
        - --snapshot=lion/20261220T101500Z-48213.db
        - --quota=0
        - --etcd-image=quay.io/coreos/etcd:v3.6.14
        command:
        - /manager
        - install-data
        image: registry.example.org/manager:v0.1.0
        livenessProbe:
          exec:
            command:
            - /manager
            - --help
          initialDelaySeconds: 3600
          periodSeconds: 60
        name: install-data
        readinessProbe:
          exec:
            command:
            - /manager
            - --help
          initialDelaySeconds: 3600
          periodSeconds: 10
        resources:
          limits:
            cpu: "1"
            memory: 512Mi
          requests:
            cpu: 50m
            memory: 64Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsGroup: 65532
          runAsNonRoot: true
          runAsUser: 65532
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /var/lib/etcd
          name: data
      enableServiceLinks: false
      initContainers:
      - args:
        - --url=s3://backups?region=eu-central-1
        - --credentials=/credentials
        - --dir=zoo/tiger
        - --snapshot=lion/20261220T101500Z-48213.db
        - --timeout=2m
        command:
        - /bucket
        - check-latest
        env:
        - name: ENCRYPTION_KEY
          valueFrom:
            secretKeyRef:
              key: encryption-key
              name: backups
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.namespace
        - name: K0SMOTRON_NAMESPACE_HASH
          value: 24fe93c9e17cb804
        image: registry.example.org/manager:v0.1.0
        name: check-latest
        resources:
          limits:
            cpu: "1"
            memory: 512Mi
          requests:
            cpu: 50m
            memory: 64Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsGroup: 65532
          runAsNonRoot: true
          runAsUser: 65532
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /credentials
          name: history-credentials
          readOnly: true
      - args:
        - --dir=/var/lib/etcd/restoring
        command:
        - /manager
        - remove
        image: registry.example.org/manager:v0.1.0
        name: remove
        resources:
          limits:
            cpu: "1"
            memory: 512Mi
          requests:
            cpu: 50m
            memory: 64Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsGroup: 65532
          runAsNonRoot: true
          runAsUser: 65532
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /var/lib/etcd
          name: data
      - args:
        - --url=gs://other
        - --credentials=/credentials
        - --volume=/var/lib/etcd/restoring/download
        - --snapshot=lion/20261220T101500Z-48213.db
        command:
        - /bucket
        - download
        env:
        - name: ENCRYPTION_KEY
          valueFrom:
            secretKeyRef:
              key: encryption-key
              name: backups
        image: registry.example.org/manager:v0.1.0
        name: download
        resources:
          limits:
            cpu: "1"
            memory: 512Mi
          requests:
            cpu: 50m
            memory: 64Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsGroup: 65532
          runAsNonRoot: true
          runAsUser: 65532
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /credentials
          name: credentials
          readOnly: true
        - mountPath: /var/lib/etcd
          name: data
      - args:
        - /var/lib/etcd/restoring/download/lion/20261220T101500Z-48213.db
        - --data-dir=/var/lib/etcd/restoring/data
        - --name=tiger-etcd-0
        - --initial-cluster=tiger-etcd-0=https://tiger-etcd-0.tiger-etcd-peers.zoo.svc:2380
        - --initial-advertise-peer-urls=https://tiger-etcd-0.tiger-etcd-peers.zoo.svc:2380
        - --initial-cluster-token=zoo-tiger-1893499200000
        - --bump-revision=1893499199951787
        - --mark-compacted
        command:
        - etcdutl
        - snapshot
        - restore
        image: quay.io/coreos/etcd:v3.6.14
        name: restore
        resources:
          limits:
            cpu: "1"
            memory: 512Mi
          requests:
            cpu: 50m
            memory: 64Mi
        securityContext:
          allowPrivilegeEscalation: false
          capabilities:
            drop:
            - ALL
          readOnlyRootFilesystem: true
          runAsGroup: 65532
          runAsNonRoot: true
          runAsUser: 65532
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /snapshots
          name: snapshots
          readOnly: true
        - mountPath: /var/lib/etcd
          name: data
      restartPolicy: Never
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: default
      terminationGracePeriodSeconds: 1
      volumes:
      - emptyDir:
          sizeLimit: 640Mi
        name: snapshots
      - name: credentials
        secret:
          defaultMode: 288
          optional: true
          secretName: backups
      - name: data
        persistentVolumeClaim:
          claimName: data-tiger-etcd-0
      - emptyDir:
          sizeLimit: 640Mi
        name: history-snapshots
      - name: history-credentials
        secret:
          defaultMode: 288
          optional: true
          secretName: backups
  ttlSecondsAfterFinished: 300
status: {}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    k0smotron.io/role: isolation
  name: tiger-isolation-k0s
  namespace: zoo
spec:
  ingress:
  - from:
    - podSelector:
        matchExpressions:
        - key: k0smotron.io/role
          operator: Exists
        matchLabels:
          cluster.x-k8s.io/cluster-name: tiger
  - ports:
    - port: 6443
      protocol: TCP
    - port: 8132
      protocol: TCP
  podSelector:
    matchExpressions:
    - key: k0smotron.io/role
      operator: Exists
    - key: k0smotron.io/role
      operator: In
      values:
      - controlplane
    matchLabels:
      cluster.x-k8s.io/cluster-name: tiger
  policyTypes:
  - Ingress
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    k0smotron.io/role: isolation
  name: tiger-isolation-etcd
  namespace: zoo
spec:
  ingress:
  - from:
    - podSelector:
        matchExpressions:
        - key: k0smotron.io/role
          operator: Exists
        matchLabels:
          cluster.x-k8s.io/cluster-name: tiger
  - from:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: manager
      podSelector:
        matchLabels:
          control-plane: controller-manager
    ports:
    - port: 2379
      protocol: TCP
    - port: 2382
      protocol: TCP
  podSelector:
    matchExpressions:
    - key: k0smotron.io/role
      operator: Exists
    - key: k0smotron.io/role
      operator: In
      values:
      - etcd
    matchLabels:
      cluster.x-k8s.io/cluster-name: tiger
  policyTypes:
  - Ingress
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    k0smotron.io/role: isolation
  name: tiger-isolation-jobs
  namespace: zoo
spec:
  ingress:
  - from:
    - podSelector:
        matchExpressions:
        - key: k0smotron.io/role
          operator: Exists
        matchLabels:
          cluster.x-k8s.io/cluster-name: tiger
  podSelector:
    matchExpressions:
    - key: k0smotron.io/role
      operator: Exists
    - key: k0smotron.io/role
      operator: NotIn
      values:
      - controlplane
      - etcd
    matchLabels:
      cluster.x-k8s.io/cluster-name: tiger
  policyTypes:
  - Ingress
