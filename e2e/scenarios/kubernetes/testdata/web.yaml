# SPDX-License-Identifier: Apache-2.0
apiVersion: v1
kind: Namespace
metadata: {name: defaults}
---
apiVersion: v1
kind: Service
metadata: {namespace: defaults, name: web}
spec:
  selector: {app: web}
  ports: [{port: 80, targetPort: 8080}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {namespace: defaults, name: web}
spec:
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      containers:
      - name: web
        image: registry.k8s.io/e2e-test-images/agnhost:lab
        args: [netexec]
