# SPDX-License-Identifier: Apache-2.0
apiVersion: apps/v1
kind: Deployment
metadata:
  name: controller-manager
  namespace: system
  labels:
    control-plane: controller-manager
spec:
  replicas: 1
  selector:
    matchLabels:
      control-plane: controller-manager
  template:
    metadata:
      labels:
        control-plane: controller-manager
    spec:
      serviceAccountName: manager
      terminationGracePeriodSeconds: 20
      securityContext:
        runAsNonRoot: true
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: manager
        image: ghcr.io/k0smotron/k0smotron-controlplane-machines:v0.1.0
        command:
        - /manager
        args:
        - --leader-elect
        - --diagnostics-address=${K0SMOTRON_DIAGNOSTICS_ADDRESS:=:8443}
        - --insecure-diagnostics=${K0SMOTRON_INSECURE_DIAGNOSTICS:=false}
        - --join-timeout=${K0SMOTRON_JOIN_TIMEOUT:=15m}
        env:
        - name: POD_NAME
          valueFrom:
            fieldRef:
              fieldPath: metadata.name
        - name: POD_NAMESPACE
          valueFrom:
            fieldRef:
              fieldPath: metadata.namespace
        envFrom:
        - secretRef:
            name: k0smotron-proxy
            optional: true
        ports:
        - name: webhook-server
          containerPort: 9443
          protocol: TCP
        - name: healthz
          containerPort: 9440
          protocol: TCP
        - name: metrics
          containerPort: 8443
          protocol: TCP
        # Keep serving webhooks until the API servers have stopped using this pod.
        lifecycle:
          preStop:
            sleep:
              seconds: 5
        livenessProbe:
          httpGet:
            path: /healthz
            port: healthz
        readinessProbe:
          httpGet:
            path: /readyz
            port: healthz
          periodSeconds: 2
        resources:
          requests:
            cpu: 20m
            memory: 64Mi
          limits:
            memory: 512Mi
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          privileged: false
          capabilities:
            drop:
            - ALL
        volumeMounts:
        - name: ca-bundle
          mountPath: /etc/k0smotron/ca-bundle
          readOnly: true
        - name: cert
          mountPath: /tmp/k8s-webhook-server/serving-certs
          readOnly: true
      tolerations:
      - effect: NoSchedule
        key: node-role.kubernetes.io/control-plane
      volumes:
      - name: ca-bundle
        configMap:
          name: k0smotron-ca-bundle
          optional: true
      - name: cert
        secret:
          secretName: k0smotron-controlplane-machines-webhook-service-cert
