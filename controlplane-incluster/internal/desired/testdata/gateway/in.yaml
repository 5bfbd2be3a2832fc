# SPDX-License-Identifier: Apache-2.0
cluster:
  metadata: {name: tiger}
controlPlane:
  spec:
    version: v1.36.3+k0s.2
    ingress:
      apiHost: api.example.org
      konnectivityHost: konnectivity.example.org
      annotations: {example.org/timeout: 1h}
      parentRefs: [{namespace: gateway, name: shared, sectionName: tls}]
