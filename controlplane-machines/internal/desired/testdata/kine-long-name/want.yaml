---
apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
kind: TestMachine
metadata:
  annotations:
    cluster.x-k8s.io/cloned-from-groupkind: TestMachineTemplate.infrastructure.cluster.x-k8s.io
    cluster.x-k8s.io/cloned-from-name: tiger
  labels:
    cluster.x-k8s.io/cluster-name: a-name-that-has-exactly-sixty-three-characters-which-is-a-limit
    cluster.x-k8s.io/control-plane: ""
    cluster.x-k8s.io/control-plane-name: a-name-that-has-more-than-sixty-three-characters-whi-dfb1151add
  name: a-name-that-has-more-than-sixty-three-characters-which-is-abcde
  namespace: zoo
  ownerReferences:
  - apiVersion: controlplane.cluster.x-k8s.io/v1beta2
    kind: K0sControlPlane
    name: a-name-that-has-more-than-sixty-three-characters-which-is-no-limit-here
    uid: uid-of-control-plane
  - apiVersion: cluster.x-k8s.io/v1beta2
    kind: Cluster
    name: a-name-that-has-exactly-sixty-three-characters-which-is-a-limit
    uid: ""
spec: {}
---
apiVersion: bootstrap.cluster.x-k8s.io/v1beta2
kind: K0sControllerConfig
metadata:
  labels:
    cluster.x-k8s.io/cluster-name: a-name-that-has-exactly-sixty-three-characters-which-is-a-limit
    cluster.x-k8s.io/control-plane: ""
    cluster.x-k8s.io/control-plane-name: a-name-that-has-more-than-sixty-three-characters-whi-dfb1151add
  name: a-name-that-has-more-than-sixty-three-characters-which-is-abcde
  namespace: zoo
  ownerReferences:
  - apiVersion: controlplane.cluster.x-k8s.io/v1beta2
    kind: K0sControlPlane
    name: a-name-that-has-more-than-sixty-three-characters-which-is-no-limit-here
    uid: uid-of-control-plane
  - apiVersion: cluster.x-k8s.io/v1beta2
    kind: Cluster
    name: a-name-that-has-exactly-sixty-three-characters-which-is-a-limit
    uid: ""
spec:
  args:
  - --enable-worker
  k0s:
    apiVersion: k0s.k0sproject.io/v1beta1
    kind: ClusterConfig
    metadata:
      name: k0s
    spec:
      api:
        externalAddress: tiger.example.org
        extraArgs:
          anonymous-auth: "true"
        port: 6443
      storage:
        kine:
          dataSource: postgres://u:p@db/k
        type: kine
  role: First
  version: v1.36.3+k0s
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: Machine
metadata:
  annotations:
    k0smotron.io/controller: '{"v":1,"inputsHash":"1-9a42b835cc275bff6a98f268842caf1435de8c9afc7130e38618a84683ac5cb8"}'
    k0smotron.io/identity: '{"v":1,"cluster":"3451e779","namespace":"zoo"}'
    pre-terminate.delete.hook.machine.cluster.x-k8s.io/k0smotron-leave: ""
  labels:
    cluster.x-k8s.io/cluster-name: a-name-that-has-exactly-sixty-three-characters-which-is-a-limit
    cluster.x-k8s.io/control-plane: ""
    cluster.x-k8s.io/control-plane-name: a-name-that-has-more-than-sixty-three-characters-whi-dfb1151add
  name: a-name-that-has-more-than-sixty-three-characters-which-is-abcde
  namespace: zoo
  ownerReferences:
  - apiVersion: controlplane.cluster.x-k8s.io/v1beta2
    blockOwnerDeletion: true
    controller: true
    kind: K0sControlPlane
    name: a-name-that-has-more-than-sixty-three-characters-which-is-no-limit-here
    uid: uid-of-control-plane
  - apiVersion: cluster.x-k8s.io/v1beta2
    kind: Cluster
    name: a-name-that-has-exactly-sixty-three-characters-which-is-a-limit
    uid: ""
spec:
  bootstrap:
    configRef:
      apiGroup: bootstrap.cluster.x-k8s.io
      kind: K0sControllerConfig
      name: a-name-that-has-more-than-sixty-three-characters-which-is-abcde
  clusterName: a-name-that-has-exactly-sixty-three-characters-which-is-a-limit
  infrastructureRef:
    apiGroup: infrastructure.cluster.x-k8s.io
    kind: TestMachine
    name: a-name-that-has-more-than-sixty-three-characters-which-is-abcde
  version: v1.36.3+k0s
---
apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
kind: TestMachine
metadata:
  labels:
    cluster.x-k8s.io/cluster-name: a-name-that-has-exactly-sixty-three-characters-which-is-a-limit
    cluster.x-k8s.io/control-plane: ""
    cluster.x-k8s.io/control-plane-name: a-name-that-has-more-than-sixty-three-characters-whi-dfb1151add
  name: a-name-that-has-more-than-sixty-three-characters-which-is-abcde
  namespace: zoo
---
apiVersion: v1
data:
  ca.crt: Y2VydGlmaWNhdGU=
  commands: bnVsbA==
  controller-url: aHR0cHM6Ly90aWdlci5leGFtcGxlLm9yZzo5NDQz
  files: bnVsbA==
  version: MQ==
  worker-url: aHR0cHM6Ly90aWdlci5leGFtcGxlLm9yZzo2NDQz
kind: Secret
metadata:
  labels:
    cluster.x-k8s.io/cluster-name: a-name-that-has-exactly-sixty-three-characters-which-is-a-limit
    k0smotron.io/join-info: ""
  name: a-name-that-has-exactly-sixty-three-characters-which-is-a-limit-k0s-join
  namespace: zoo
type: cluster.x-k8s.io/secret
---
apiVersion: v1
kind: Secret
metadata:
  labels:
    cluster.x-k8s.io/cluster-name: a-name-that-has-exactly-sixty-three-characters-which-is-a-limit
  name: a-name-that-has-exactly-sixty-three-characters-which-is-a-limit-kubeconfig
  namespace: zoo
