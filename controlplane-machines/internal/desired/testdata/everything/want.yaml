---
apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
kind: TestMachine
metadata:
  annotations:
    cluster.x-k8s.io/cloned-from-groupkind: TestMachineTemplate.infrastructure.cluster.x-k8s.io
    cluster.x-k8s.io/cloned-from-name: big
    example.org/size: big
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    cluster.x-k8s.io/control-plane: ""
    cluster.x-k8s.io/control-plane-name: stripes
    size: big
  name: tiger-cp-abcde
  namespace: zoo
  ownerReferences:
  - apiVersion: controlplane.cluster.x-k8s.io/v1beta2
    kind: K0sControlPlane
    name: stripes
    uid: uid-of-control-plane
  - apiVersion: cluster.x-k8s.io/v1beta2
    kind: Cluster
    name: tiger
    uid: ""
spec:
  cpus: 8
---
apiVersion: bootstrap.cluster.x-k8s.io/v1beta2
kind: K0sControllerConfig
metadata:
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    cluster.x-k8s.io/control-plane: ""
    cluster.x-k8s.io/control-plane-name: stripes
  name: tiger-cp-abcde
  namespace: zoo
  ownerReferences:
  - apiVersion: controlplane.cluster.x-k8s.io/v1beta2
    kind: K0sControlPlane
    name: stripes
    uid: uid-of-control-plane
  - apiVersion: cluster.x-k8s.io/v1beta2
    kind: Cluster
    name: tiger
    uid: ""
spec:
  args:
  - --enable-worker
  downloadOptions:
    checksums:
    - arch: amd64
      sha256: 0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef
  downloadURL: https://example.org/k0s-{version}-{arch}
  files:
  - content: hello
    path: /etc/motd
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
      ExecStart=/bin/sh /etc/k0s/etcd-members.sh /opt/bin/k0s /var/lib/k0s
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
        externalAddress: tiger.example.org:443
        extraArgs:
          anonymous-auth: "true"
        k0sApiPort: 9444
        port: 6443
        sans:
        - extra.example.org
      network:
        calico:
          mode: vxlan
        clusterDomain: zoo.local
        podCIDR: 192.168.0.0/16
        provider: calico
        serviceCIDR: 172.16.0.0/16
      storage:
        etcd:
          extraArgs:
            max-learners: "5"
            quota-backend-bytes: "8589934592"
        type: etcd
      telemetry:
        enabled: false
  k0sInstallDir: /opt/bin
  postK0sCommands:
  - systemctl enable --now k0smotron-etcd.service
  - echo after
  preK0sCommands:
  - echo before
  role: First
  secretMetadata:
    labels:
      kept: "yes"
  version: v1.36.3
---
apiVersion: cluster.x-k8s.io/v1beta2
kind: Machine
metadata:
  annotations:
    example.org/note: hello
    k0smotron.io/controller: '{"v":1,"inputsHash":"1-a8d23704491d7e98c1d0eda460e085e1bd568ba9cb7a89c45ad5d546c063e6b1"}'
    k0smotron.io/identity: '{"v":1,"cluster":"0e779a0e","namespace":"zoo"}'
    pre-terminate.delete.hook.machine.cluster.x-k8s.io/k0smotron-leave: ""
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    cluster.x-k8s.io/control-plane: ""
    cluster.x-k8s.io/control-plane-name: stripes
    team: cats
  name: tiger-cp-abcde
  namespace: zoo
  ownerReferences:
  - apiVersion: controlplane.cluster.x-k8s.io/v1beta2
    blockOwnerDeletion: true
    controller: true
    kind: K0sControlPlane
    name: stripes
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
      name: tiger-cp-abcde
  clusterName: tiger
  deletion:
    nodeDeletionTimeoutSeconds: 10
    nodeDrainTimeoutSeconds: 60
    nodeVolumeDetachTimeoutSeconds: 0
  failureDomain: zone-a
  infrastructureRef:
    apiGroup: infrastructure.cluster.x-k8s.io
    kind: TestMachine
    name: tiger-cp-abcde
  readinessGates:
  - conditionType: example.org/DisksReady
  taints:
  - effect: NoSchedule
    key: node-role.kubernetes.io/control-plane
    propagation: Always
  version: v1.36.3
---
apiVersion: infrastructure.cluster.x-k8s.io/v1beta2
kind: TestMachine
metadata:
  annotations:
    example.org/note: hello
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    cluster.x-k8s.io/control-plane: ""
    cluster.x-k8s.io/control-plane-name: stripes
    team: cats
  name: tiger-cp-abcde
  namespace: zoo
---
apiVersion: v1
data:
  ca.crt: Y2VydGlmaWNhdGU=
  commands: bnVsbA==
  controller-url: aHR0cHM6Ly90aWdlci5leGFtcGxlLm9yZzo5NDQ0
  files: bnVsbA==
  version: MQ==
  worker-url: aHR0cHM6Ly90aWdlci5leGFtcGxlLm9yZzo0NDM=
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
  annotations:
    example.org/rotate: "true"
  labels:
    cluster.x-k8s.io/cluster-name: tiger
    who: ops
  name: tiger-kubeconfig
  namespace: zoo
