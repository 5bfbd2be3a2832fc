apiVersion: controlplane.cluster.x-k8s.io/v1beta2
kind: K0smotronControlPlane
metadata:
  name: newer-fields
spec:
  version: v1.36.3+k0s.2
  service: {type: LoadBalancer}
  certificates: {duration: 8760h, renewBefore: 720h}
  remoteHostCluster: {kubeconfigRef: {name: host}, syncReferencedObjects: false}
