# SPDX-License-Identifier: Apache-2.0
#
# Values of the wrong type, as produced by common templating and YAML mistakes.
apiVersion: controlplane.cluster.x-k8s.io/v1beta2
kind: K0smotronControlPlane
metadata: {name: otter, namespace: default}
spec:
  replicas: "1"
  version: v1.36.3+k0s
  service: LoadBalancer
  controlPlaneFlags: --debug=true
