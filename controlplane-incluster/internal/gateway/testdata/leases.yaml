---
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata:
  annotations:
    k0smotron.io/external-routes: "true"
  labels:
    k0smotron.io/host-owner: 0e779a0e32eb24b2763f3f93738bb67d
  name: host.api.example.org
  namespace: kube-system
spec:
  holderIdentity: zoo/tiger
---
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata:
  annotations:
    k0smotron.io/external-routes: "true"
  labels:
    k0smotron.io/host-owner: 0e779a0e32eb24b2763f3f93738bb67d
  name: host-7c4f0152fd1ab62220d9e3458890098c
  namespace: kube-system
spec:
  holderIdentity: zoo/tiger
