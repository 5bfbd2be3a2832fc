# SPDX-License-Identifier: Apache-2.0
apiVersion: controlplane.cluster.x-k8s.io/v1beta2
kind: K0smotronControlPlane
metadata: {name: otter, namespace: default}
spec:
  version: v1.36.3+k0s
  patches:
  - target: {kind: Service, component: control-plane}
    patch:
      type: merge
      content: |
        metadata: {annotations: {lb.example.org/pool: internal}}
  - target: {kind: StatefulSet, component: control-plane}
    patch:
      type: strategic
      content: |
        spec:
          template:
            spec:
              containers:
              - name: controller
                env: [{name: TZ, value: Europe/Lisbon}]
  - target: {kind: ConfigMap, component: telemetry}
    patch: {type: merge, content: "metadata: {labels: {team: a}}"}
