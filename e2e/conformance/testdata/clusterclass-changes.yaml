# Cloned by the spec and otherwise unused; see hostedClassProxy.
apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
kind: DevMachineTemplate
metadata:
  name: placeholder
spec: {template: {spec: {backend: {docker: {}}}}}
