# SPDX-License-Identifier: Apache-2.0
# A ClusterClass for control planes on Machines. ../machines/controlplane.yaml explains the k0s settings.
apiVersion: cluster.x-k8s.io/v1beta2
kind: ClusterClass
metadata: {name: demo, namespace: default}
spec:
  controlPlane:
    templateRef: {apiVersion: controlplane.cluster.x-k8s.io/v1beta2, kind: K0sControlPlaneTemplate, name: demo}
    machineInfrastructure:
      templateRef: {apiVersion: infrastructure.cluster.x-k8s.io/v1beta2, kind: LabMachineTemplate, name: demo}
    naming: {template: "{{ .cluster.name }}"}
    healthCheck:
      checks:
        unhealthyNodeConditions: [{type: Ready, status: Unknown, timeoutSeconds: 300}]
  infrastructure:
    templateRef: {apiVersion: infrastructure.cluster.x-k8s.io/v1beta2, kind: LabClusterTemplate, name: demo}
---
apiVersion: controlplane.cluster.x-k8s.io/v1beta2
kind: K0sControlPlaneTemplate
metadata: {name: demo, namespace: default}
spec:
  template:
    spec:
      remediation: {maxRetry: 3}
      k0sConfigSpec:
        downloadURL: http://10.211.0.1:8480/k0s-{version}-{arch}
        args: [--disable-components=metrics-server, --ignore-pre-flight-checks]
        k0s:
          spec:
            network: {provider: custom}
            telemetry: {enabled: false}
            workerProfiles: [{name: default, values: {failCgroupV1: false, localStorageCapacityIsolation: false,
              evictionHard: {memory.available: 100Mi}, imageGCHighThresholdPercent: 100}}]
---
apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
kind: LabClusterTemplate
metadata: {name: demo, namespace: default}
spec: {template: {spec: {loadBalancer: {ports: [6443]}}}}
---
apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
kind: LabMachineTemplate
metadata: {name: demo, namespace: default}
spec: {template: {spec: {}}}
