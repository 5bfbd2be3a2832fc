# SPDX-License-Identifier: Apache-2.0
apiVersion: apps/v1
kind: Deployment
metadata:
  name: controller-manager
  namespace: system
  labels:
    control-plane: in-place
spec:
  selector:
    matchLabels:
      control-plane: in-place
  template:
    metadata:
      labels:
        control-plane: in-place
    spec:
      containers:
      - name: manager
        args:
        - in-place
        - --leader-elect
        - --diagnostics-address=0
        ports:
        - {name: hooks, containerPort: 9443, protocol: TCP}
        - {containerPort: 8443, protocol: TCP, $patch: delete}
        volumeMounts:
        - name: cert
          mountPath: /tmp/k8s-webhook-server/serving-certs
          readOnly: true
      volumes:
      - name: cert
        secret:
          secretName: k0smotron-bootstrap-in-place-cert
