# SPDX-License-Identifier: Apache-2.0
apiVersion: apps/v1
kind: Deployment
metadata:
  name: new-manager
  namespace: providers
  labels: {clusterctl.cluster.x-k8s.io: "", cluster.x-k8s.io/provider: control-plane-k0smotron}
spec:
  selector: {matchLabels: {app: new}}
  template: {metadata: {labels: {app: new}}, spec: {containers: [{name: manager, image: "registry:5000/manager:v0.1.0"}]}}
---
{apiVersion: v1, kind: Namespace, metadata: {name: providers}}
