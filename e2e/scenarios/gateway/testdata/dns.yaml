# SPDX-License-Identifier: Apache-2.0
apiVersion: v1
kind: Namespace
metadata: {name: example}
---
apiVersion: v1
kind: Service
metadata: {namespace: example, name: k8s}
spec: {clusterIP: None}
