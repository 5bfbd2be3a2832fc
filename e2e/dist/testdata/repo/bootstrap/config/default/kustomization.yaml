# A minimal provider that exercises every substitution of the chart generator.
namespace: k0smotron-bootstrap
namePrefix: k0smotron-bootstrap-
labels:
- pairs: {cluster.x-k8s.io/provider: bootstrap-k0smotron}
resources: [namespace.yaml, manager.yaml, rbac.yaml, crd.yaml, webhook.yaml]
