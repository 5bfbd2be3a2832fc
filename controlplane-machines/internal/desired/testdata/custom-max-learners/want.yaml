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
spec:
  args:
  - --enable-worker
  files:
  - content: |
      #!/bin/sh
      # SPDX-License-Identifier: Apache-2.0
      #
      # Answers what only etcd knows: who its members are. etcd listens on this machine alone, and a member whose API
      # server has never served is seen nowhere else.
      #
      #   etcd-members.sh K0S DATA_DIR
      #
      # k0smotron asks in the ConfigMap kube-system/k0smotron-etcd: "asked" is when, and "remove" the address of a member
      # that is removed first, if there is one. The answer is "members", and "alive" the addresses of those whose etcd answers;
      # "answered" says to which question.

      set -u
      k0s=$1 data_dir=$2
      export KUBECONFIG="$data_dir/pki/admin.conf"

      kubectl() {
        timeout 20 "$k0s" kubectl --namespace=kube-system "$@" 2>/dev/null
      }

      # look prints the ConfigMap as it is. It costs a tenth of a kubectl, and is all that happens while nobody asks.
      look() {
        curl --silent --max-time 20 --cacert "$data_dir/pki/ca.crt" --cert "$data_dir/pki/admin.crt" \
          --key "$data_dir/pki/admin.key" \
          "$(sed -n 's/^ *server: *//p' "$KUBECONFIG")/api/v1/namespaces/kube-system/configmaps/k0smotron-etcd" 2>/dev/null
      }

      # alive prints those of the addresses $@ at which an etcd answers. It offers HTTP/2 there, and does not speak it.
      alive() {
        for address; do
          curl --http1.1 --silent --fail --max-time 5 --output /dev/null --cacert "$data_dir/pki/etcd/ca.crt" \
            --cert "$data_dir/pki/etcd/peer.crt" --key "$data_dir/pki/etcd/peer.key" "$address/version" && printf '%s ' "$address"
        done
      }

      # answer writes down the members for the question $1, as a JSON text inside of another one.
      answer() {
        members=$(timeout 20 "$k0s" etcd member-list --data-dir="$data_dir") || return 1
        # shellcheck disable=SC2046 # One argument for each address.
        alive=$(alive $(printf '%s' "$members" | grep -o 'https://[^"]*'))
        members=$(printf '%s' "$members" | sed 's/\\/\\\\/g; s/"/\\"/g')
        kubectl patch configmap k0smotron-etcd --type=merge \
          --patch="{\"data\":{\"answered\":\"$1\",\"members\":\"$members\",\"alive\":\"$alive\"}}"
      }

      settled=
      while sleep 10; do
        now=$(look)
        if [ -n "$now" ] && [ "$now" = "$settled" ]; then
          continue
        fi
        question=$(kubectl get configmap k0smotron-etcd --ignore-not-found \
          --output='jsonpath={.data.asked}|{.data.answered}|{.data.remove}') || continue
        IFS='|' read -r asked answered remove <<QUESTION
      $question
      QUESTION
        if [ -z "$asked" ] || [ "$asked" = "$answered" ]; then
          settled=$now
          continue
        fi
        # Another controller may have removed it already: the answer tells.
        [ -z "$remove" ] || timeout 20 "$k0s" etcd leave --data-dir="$data_dir" --peer-address="$remove"
        answer "$asked"
      done
    path: /etc/k0s/etcd-members.sh
    permissions: "0755"
  - content: |
      # SPDX-License-Identifier: Apache-2.0
      [Unit]
      Description=Tells k0smotron who the members of etcd are
      After=k0scontroller.service

      [Service]
      ExecStart=/bin/sh /etc/k0s/etcd-members.sh /usr/local/bin/k0s /var/lib/k0s
      Restart=always
      RestartSec=10

      [Install]
      WantedBy=multi-user.target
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
    k0smotron.io/inputs-hash: 1-aa12679041bfa0968f9e180ad9abfc4579445818f58c8e9d07323419ac78b305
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
