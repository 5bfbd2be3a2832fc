# SPDX-License-Identifier: Apache-2.0
apiVersion: v1
kind: Namespace
metadata:
  name: system
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: controller-manager
  namespace: system
  labels:
    control-plane: controller-manager
spec:
  replicas: 1
  # The manager has no leader election, so pods must not overlap.
  strategy:
    type: Recreate
  selector:
    matchLabels:
      control-plane: controller-manager
  template:
    metadata:
      labels:
        control-plane: controller-manager
    spec:
      serviceAccountName: manager
      terminationGracePeriodSeconds: 10
      containers:
      - name: manager
        image: lab.k0smotron.io/infrastructure:v0.1.0
        imagePullPolicy: IfNotPresent
        ports:
        - containerPort: 9440
          name: healthz
        livenessProbe:
          httpGet:
            path: /healthz
            port: healthz
        readinessProbe:
          httpGet:
            path: /readyz
            port: healthz
          periodSeconds: 1
        resources:
          requests:
            cpu: 10m
            memory: 32Mi
        securityContext:
          # Root is required only to open the machine agent's socket.
          runAsUser: 0
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
        volumeMounts:
        - name: agent
          mountPath: /run/k0smotron-lab/agent
      volumes:
      - name: agent
        hostPath:
          # Mount the directory, because the agent recreates the socket when it restarts.
          path: /run/k0smotron-lab/agent
          type: Directory
