# SPDX-License-Identifier: Apache-2.0
#
# Drains evict one manager pod at a time. A single or unready pod can always be evicted.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: controller-manager
  namespace: system
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      control-plane: controller-manager
