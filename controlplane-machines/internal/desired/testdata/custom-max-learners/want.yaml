---
apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
kind: TestMachine
metadata:
  annotations:
    cluster.x-k8s.io/cloned-from-groupkind: TestMachineTemplate.infrastructure.cluster.x-k8s.io
    cluster.x-k8s.io/cloned-from-name: tiger
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    cluster.x-k8s.io/control-plane: ""
    cluster.x-k8s.io/control-plane-name: tiger
  name: tiger-fghij
  namespace: zoo
  ownerReferences:
  - apiVersion: controlplane.cluster.x-k8s.io/v1beta2
    kind: K0sControlPlane
    name: tiger
    uid: uid-of-control-plane
  - apiVersion: cluster.x-k8s.io/v1beta2
    kind: Cluster
    name: tiger
    uid: ""
spec: {}
---
apiVersion: bootstrap.cluster.x-k8s.io/v1beta2
kind: K0sControllerConfig
metadata:
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    cluster.x-k8s.io/control-plane: ""
    cluster.x-k8s.io/control-plane-name: tiger
  name: tiger-fghij
  namespace: zoo
  ownerReferences:
  - apiVersion: controlplane.cluster.x-k8s.io/v1beta2
    kind: K0sControlPlane
    name: tiger
    uid: uid-of-control-plane
  - apiVersion: cluster.x-k8s.io/v1beta2
    kind: Cluster
    name: tiger
    uid: ""
spec:
  args:
  - --enable-worker
  files:
  - content: |
      #!/bin/sh
      # SPDX-License-Identifier: Apache-2.0
      #
      # Reports the etcd member list to k0smotron. etcd accepts only local clients, and a member whose API server never
      # started appears nowhere else.
      #
      #   etcd-members.sh K0S DATA_DIR
      #
      # Requests are read from the "k0smotron-" annotations of the EtcdMember CRD: "requested" is the request time, and "remove"
      # the optional address of a member to remove first. The response is "members", "alive" (the peer URLs that respond) and
      # "completed" (a copy of "requested").

      set -u
      k0s=$1 data_dir=$2
      crd=customresourcedefinitions/etcdmembers.etcd.k0sproject.io key=.metadata.annotations.k0smotron
      export KUBECONFIG="$data_dir/pki/admin.conf"

      kubectl() {
        timeout 20 "$k0s" kubectl "$@" 2>/dev/null
      }

      # poll prints the CRD. It runs constantly, so it uses curl, which costs a tenth as much as kubectl.
      poll() {
        curl --silent --max-time 20 --cacert "$data_dir/pki/ca.crt" --cert "$data_dir/pki/admin.crt" \
          --key "$data_dir/pki/admin.key" \
          "$(sed -n 's/^ *server: *//p' "$KUBECONFIG")/apis/apiextensions.k8s.io/v1/$crd" 2>/dev/null
      }

      # alive prints the peer URLs in $@ that respond. etcd advertises HTTP/2 on the peer port but does not support it.
      alive() {
        for address; do
          curl --http1.1 --silent --fail --max-time 5 --output /dev/null --cacert "$data_dir/pki/etcd/ca.crt" \
            --cert "$data_dir/pki/etcd/peer.crt" --key "$data_dir/pki/etcd/peer.key" "$address/version" && printf '%s ' "$address"
        done
      }

      # respond writes the member list for request $1.
      respond() {
        members=$(timeout 20 "$k0s" etcd member-list --data-dir="$data_dir") || return 1
        # shellcheck disable=SC2046 # One argument for each address.
        alive=$(alive $(printf '%s' "$members" | grep -o 'https://[^"]*'))
        kubectl annotate --overwrite "$crd" "k0smotron-completed=$1" "k0smotron-members=$members" "k0smotron-alive=$alive"
      }

      handled=
      while sleep 10; do
        now=$(poll)
        if [ -n "$now" ] && [ "$now" = "$handled" ]; then
          continue
        fi
        request=$(kubectl get "$crd" --output="jsonpath={$key-requested}|{$key-completed}|{$key-remove}") || continue
        IFS='|' read -r requested completed remove <<REQUEST
      $request
      REQUEST
        if [ -z "$requested" ] || [ "$requested" = "$completed" ]; then
          handled=$now
          continue
        fi
        # Ignore failures: another controller may have removed the member. The member list shows the result.
        [ -z "$remove" ] || timeout 20 "$k0s" etcd leave --data-dir="$data_dir" --peer-address="$remove"
        respond "$requested"
      done
    path: /etc/k0s/etcd-members.sh
    permissions: "0755"
  - content: |
      # SPDX-License-Identifier: Apache-2.0
      [Unit]
      Description=Report the etcd member list to k0smotron
      After=k0scontroller.service
      PartOf=k0scontroller.service

      [Service]
      ExecStart=/bin/sh /etc/k0s/etcd-members.sh /usr/local/bin/k0s /var/lib/k0s
      Restart=always
      RestartSec=10

      [Install]
      WantedBy=k0scontroller.service
    path: /etc/systemd/system/k0smotron-etcd.service
    permissions: "0644"
  k0s:
    apiVersion: k0s.k0sproject.io/v1beta1
    kind: ClusterConfig
    metadata:
      name: k0s
    spec:
      api:
        externalAddress: 192.0.2.10
        extraArgs:
          anonymous-auth: "true"
        port: 6443
      storage:
        etcd:
          extraArgs:
            max-learners: "3"
  postK0sCommands:
  - systemctl enable --now k0smotron-etcd.service
  role: Joining
  version: v1.36.3+k0s.2
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: Machine
metadata:
  annotations:
    k0smotron.io/controller: '{"v":1,"inputsHash":"1-aa12679041bfa0968f9e180ad9abfc4579445818f58c8e9d07323419ac78b305"}'
    k0smotron.io/identity: '{"v":1,"cluster":"0e779a0e","namespace":"zoo"}'
    pre-terminate.delete.hook.machine.cluster.x-k8s.io/k0smotron-leave: ""
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    cluster.x-k8s.io/control-plane: ""
    cluster.x-k8s.io/control-plane-name: tiger
  name: tiger-fghij
  namespace: zoo
  ownerReferences:
  - apiVersion: controlplane.cluster.x-k8s.io/v1beta2
    blockOwnerDeletion: true
    controller: true
    kind: K0sControlPlane
    name: tiger
    uid: uid-of-control-plane
  - apiVersion: cluster.x-k8s.io/v1beta2
    kind: Cluster
    name: tiger
    uid: ""
spec:
  bootstrap:
    configRef:
      apiGroup: bootstrap.cluster.x-k8s.io
      kind: K0sControllerConfig
      name: tiger-fghij
  clusterName: tiger
  infrastructureRef:
    apiGroup: infrastructure.cluster.x-k8s.io
    kind: TestMachine
    name: tiger-fghij
  version: v1.36.3+k0s.2
---
apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
kind: TestMachine
metadata:
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    cluster.x-k8s.io/control-plane: ""
    cluster.x-k8s.io/control-plane-name: tiger
  name: tiger-fghij
  namespace: zoo
---
apiVersion: v1
data:
  ca.crt: Y2VydGlmaWNhdGU=
  commands: bnVsbA==
  controller-url: aHR0cHM6Ly8xOTIuMC4yLjEwOjk0NDM=
  files: bnVsbA==
  version: MQ==
  worker-url: aHR0cHM6Ly8xOTIuMC4yLjEwOjY0NDM=
kind: Secret
metadata:
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    k0smotron.io/join-info: ""
  name: tiger-k0s-join
  namespace: zoo
type: cluster.x-k8s.io/secret
---
apiVersion: v1
kind: Secret
metadata:
  labels:
    cluster.x-k8s.io/cluster-name: tiger
  name: tiger-kubeconfig
  namespace: zoo
