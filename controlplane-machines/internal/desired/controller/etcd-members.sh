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
