# SPDX-License-Identifier: Apache-2.0
# Generated from config/default by `make chart`. Do not edit.
affinity: {}
allowUnsafePatches: false
componentPodMonitor:
  enabled: false
  labels: {}
extraArgs: []
image:
  repository: ghcr.io/k0smotron/k0smotron-controlplane-incluster
  tag: v0.1.0
imagePullSecrets: []
namespace: k0smotron-controlplane-incluster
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
shards: []
tolerations:
- effect: NoSchedule
  key: node-role.kubernetes.io/control-plane
topologySpreadConstraints: []
