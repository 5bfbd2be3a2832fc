# SPDX-License-Identifier: Apache-2.0
apiVersion: v1
kind: LimitRange
metadata: {name: tenant}
spec:
  limits:
  - type: Container
    default: {cpu: 100m, memory: 64Mi}
    defaultRequest: {cpu: 20m, memory: 64Mi}
    min: {cpu: 20m, memory: 64Mi}
    max: {cpu: "2", memory: 2Gi}
    maxLimitRequestRatio: {memory: "4"}
