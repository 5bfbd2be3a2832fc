# The spec labels the Machines that must be remediated.
apiVersion: cluster.x-k8s.io/v1beta2
kind: MachineHealthCheck
metadata:
  name: ${CLUSTER_NAME}
spec:
  clusterName: ${CLUSTER_NAME}
  selector:
    matchLabels: {cluster.x-k8s.io/control-plane: "", mhc-test: fail}
  checks:
    nodeStartupTimeoutSeconds: 30
    unhealthyNodeConditions: [{type: e2e.remediation.condition, status: "False", timeoutSeconds: 10}]
---
# Blocks a controller until the spec sets the signal to "pass", and acknowledges it in the same request.
apiVersion: v1
kind: Secret
metadata:
  name: wait-for-signal
stringData:
  script: |
    until curl --insecure --silent --fail --request PATCH --oauth2-bearer '${TOKEN}' \
      --header 'Content-Type: application/json-patch+json' \
      --data '[{"op": "test", "path": "/data/signal", "value": "pass"},
               {"op": "replace", "path": "/data/signal", "value": "ack-pass"}]' \
      '${SERVER}/api/v1/namespaces/${NAMESPACE}/configmaps/mhc-test'
    do sleep 2; done
