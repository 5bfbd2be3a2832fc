# SPDX-License-Identifier: Apache-2.0
# Generated from config/default by `make chart`. Do not edit.
---
apiVersion: v1
kind: Service
metadata:
  labels:
    cluster.x-k8s.io/provider: control-plane-k0smotron
  name: k0smotron-controlplane-incluster-webhook-service
  namespace: {{ .Values.namespace | quote }}
spec:
  ports:
  - port: 443
    protocol: TCP
    targetPort: webhook-server
  selector:
    control-plane: controller-manager
