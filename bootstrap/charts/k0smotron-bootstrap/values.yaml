# SPDX-License-Identifier: Apache-2.0
# Generated from config/default by `make chart`. Do not edit.
affinity: {}
extraArgs: []
image:
  repository: ghcr.io/k0smotron/k0smotron-bootstrap
  tag: v0.1.0
imagePullSecrets: []
inPlaceUpdates:
  enabled: false
  extraArgs: []
namespace: k0smotron-bootstrap
nodeSelector: {}
podAnnotations: {}
podLabels: {}
podMonitor:
  enabled: false
  labels: {}
priorityClassName: ""
prometheusRule:
  enabled: false
  labels: {}
replicas: 1
resources:
  limits:
    memory: 512Mi
  requests:
    cpu: 20m
    memory: 64Mi
tolerations:
- effect: NoSchedule
  key: node-role.kubernetes.io/control-plane
topologySpreadConstraints: []
