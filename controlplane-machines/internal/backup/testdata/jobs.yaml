---
apiVersion: batch/v1
kind: Job
metadata:
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    k0smotron.io/role: backup
  name: tiger-backup-a7937b64b8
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
      automountServiceAccountToken: false
      containers:
      - args:
        - --url=s3://backups
        - --credentials=/credentials
        - --volume=/snapshots
        - --work=/scratch
        - --keep=7
        - --keep-days=7
        - --require-signed-url
        command:
        - /bucket
        - mark-verified
        env:
        - name: ENCRYPTION_KEY
          valueFrom:
            secretKeyRef:
              key: encryption-key
              name: backups
        image: example.org/manager:v1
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
      initContainers:
      - args:
        - --defragment=false
        - --kubeconfig=/access/kubeconfig
        - --pki=/access
        - --storage=uid
        - --nodes=c,b,a
        - --report=/dev/termination-log
        command:
        - /manager
        - maintain-etcd
        env:
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.namespace
        - name: K0SMOTRON_NAMESPACE_HASH
          value: 24fe93c9e17cb804
        image: example.org/manager:v1
        name: maintain-etcd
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
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /access
          name: access
          readOnly: true
      - args:
        - --prefix=/registry
        - --dir=zoo/tiger/6d206dd539
        - --volume=/snapshots
        - --work=/scratch
        - --kubeconfig=/access/kubeconfig
        - --pki=/access
        - --storage=uid
        - --nodes=c,b,a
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
        image: example.org/manager:v1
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
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /snapshots
          name: snapshots
        - mountPath: /scratch
          name: scratch
        - mountPath: /access
          name: access
          readOnly: true
      - args:
        - --url=s3://backups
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
        image: example.org/manager:v1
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
        - --data-dir=/restored/data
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
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /snapshots
          name: snapshots
          readOnly: true
        - mountPath: /scratch
          name: scratch
          readOnly: true
        - mountPath: /restored
          name: restored
      - args:
        - --data-dir=/restored/data
        - --listen-client-urls=unix:///restored/etcd.sock
        - --enable-grpc-gateway=false
        - --advertise-client-urls=http://127.0.0.1:2379
        - --listen-peer-urls=http://127.0.0.1:2380
        - --log-level=warn
        command:
        - etcd
        image: quay.io/coreos/etcd:v3.6.14
        name: etcd
        resources:
          limits:
            cpu: "1"
            ephemeral-storage: 17024Mi
            memory: 4160Mi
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
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /snapshots
          name: snapshots
          readOnly: true
        - mountPath: /scratch
          name: scratch
          readOnly: true
        - mountPath: /restored
          name: restored
      - args:
        - --endpoint=unix:///restored/etcd.sock
        - --work=/scratch
        - --prefix=/registry
        - --storage=uid
        command:
        - /manager
        - verify
        image: example.org/manager:v1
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
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /snapshots
          name: snapshots
          readOnly: true
        - mountPath: /scratch
          name: scratch
          readOnly: true
        - mountPath: /restored
          name: restored
      nodeSelector:
        kubernetes.io/os: linux
      restartPolicy: Never
      securityContext:
        fsGroup: 65532
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      serviceAccountName: default
      terminationGracePeriodSeconds: 1
      volumes:
      - emptyDir:
          sizeLimit: 17024Mi
        name: snapshots
      - name: credentials
        secret:
          defaultMode: 288
          optional: true
          secretName: backups
      - emptyDir:
          sizeLimit: 17024Mi
        name: scratch
      - emptyDir:
          sizeLimit: 17024Mi
        name: restored
      - name: access
        projected:
          defaultMode: 288
          sources:
          - secret:
              items:
              - key: value
                path: kubeconfig
              name: tiger-kubeconfig
              optional: true
          - secret:
              items:
              - key: tls.crt
                path: ca.crt
              - key: tls.key
                path: ca.key
              name: tiger-ca
              optional: true
          - secret:
              items:
              - key: tls.crt
                path: etcd/ca.crt
              - key: tls.key
                path: etcd/ca.key
              name: tiger-etcd
              optional: true
          - secret:
              items:
              - key: tls.crt
                path: front-proxy-ca.crt
              - key: tls.key
                path: front-proxy-ca.key
              name: tiger-proxy
              optional: true
          - secret:
              items:
              - key: tls.crt
                path: sa.pub
              - key: tls.key
                path: sa.key
              name: tiger-sa
              optional: true
  ttlSecondsAfterFinished: 3600
status: {}
---
apiVersion: batch/v1
kind: Job
metadata:
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    k0smotron.io/role: backup
  name: tiger-backup-e3b0c44298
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
      automountServiceAccountToken: false
      containers:
      - args:
        - --url=s3://backups
        - --credentials=/credentials
        - --dir=zoo/tiger/6d206dd539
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
        image: example.org/manager:v1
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
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /credentials
          name: credentials
          readOnly: true
      enableServiceLinks: false
      initContainers:
      - args:
        - --defragment=true
        - --kubeconfig=/access/kubeconfig
        - --pki=/access
        - --storage=uid
        - --nodes=c,b,a
        - --report=/dev/termination-log
        command:
        - /manager
        - maintain-etcd
        env:
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              apiVersion: v1
              fieldPath: metadata.namespace
        - name: K0SMOTRON_NAMESPACE_HASH
          value: 24fe93c9e17cb804
        image: example.org/manager:v1
        name: maintain-etcd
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
        terminationMessagePolicy: FallbackToLogsOnError
        volumeMounts:
        - mountPath: /access
          name: access
          readOnly: true
      nodeSelector:
        kubernetes.io/os: linux
      restartPolicy: Never
      securityContext:
        fsGroup: 65532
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
      - name: access
        projected:
          defaultMode: 288
          sources:
          - secret:
              items:
              - key: value
                path: kubeconfig
              name: tiger-kubeconfig
              optional: true
          - secret:
              items:
              - key: tls.crt
                path: etcd/ca.crt
              - key: tls.key
                path: etcd/ca.key
              name: tiger-etcd
              optional: true
  ttlSecondsAfterFinished: 3600
status: {}
