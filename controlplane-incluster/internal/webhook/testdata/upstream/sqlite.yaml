# SPDX-License-Identifier: Apache-2.0
apiVersion: controlplane.cluster.x-k8s.io/v1beta2
kind: K0smotronControlPlane
metadata: {name: otter, namespace: default}
spec:
  version: v1.36.3+k0s
  persistence: {type: hostPath, hostPath: /srv/otter}
  storage: {type: kine, kine: {dataSourceURL: "sqlite:///var/lib/k0s/state.db"}}
