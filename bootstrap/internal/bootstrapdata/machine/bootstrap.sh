#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Turns this machine into a k0s node. A systemd unit runs it at every boot.
#
# The work is a list of steps. A step that is done leaves a file in the state
# directory, so a machine that loses power at any line goes on where it was.
# A step that fails ends the script, and the unit starts it again. When all is
# done the marker appears; from then on a boot only reports success.
#
# Nothing here is made from what users write: their values are read from the
# files beside this script, their commands are scripts of their own.
#
#   parameters     one name=value per line
#   k0s-arguments  the arguments of k0s, one per line
#   image-bundles  archives with images, one per line: checksum or dash, and URL
#   ca-bundle.crt  certificates that the machine trusts besides its own
#   pre-k0s/*.sh   commands before k0s is installed, in order
#   post-k0s/*.sh  commands after the machine has joined, in order

set -eu
umask 022

here=${0%/*}
binary='' unit='' joined_file='' check_status='' token_file='' state_dir='' marker='' sentinel='' log=''
permit='' pki_dir='' images_dir='' machine='' api_server='' kubelet_conf='' console='' ca_file='' step=start
download_url='' checksums_url='' checksums_name='' sha256='' sha256_listed=''

say() {
  echo "$(date -u +%Y-%m-%dT%H:%M:%SZ) $*"
}

fail() {
  say "error: $*"
  exit 1
}

# machine_arch prints the name that k0s releases have for this architecture.
machine_arch() {
  case $(uname -m) in
  x86_64 | amd64) echo amd64 ;;
  aarch64 | arm64) echo arm64 ;;
  arm*) echo arm ;;
  *) uname -m ;;
  esac
}

# use_proxy sets the variable $1 to $2, for downloads and for commands. Some programs
# know it in capital letters only.
use_proxy() {
  case $1 in
  http_proxy) export http_proxy="$2" HTTP_PROXY="$2" ;;
  https_proxy) export https_proxy="$2" HTTPS_PROXY="$2" ;;
  *) export no_proxy="$2" NO_PROXY="$2" ;;
  esac
}

read_parameters() {
  while IFS= read -r line; do
    value=${line#*=}
    case ${line%%=*} in
    binary) binary=$value ;;
    unit) unit=$value ;;
    joined_file) joined_file=$value ;;
    check_status) check_status=$value ;;
    permit) permit=$value ;;
    pki_dir) pki_dir=$value ;;
    images_dir) images_dir=$value ;;
    machine) machine=$value ;;
    api_server) api_server=$value ;;
    kubelet_conf) kubelet_conf=$value ;;
    # Systems differ; a folder that cannot be written is that of another one.
    ca_file) [ -n "$ca_file" ] || [ ! -w "${value%/*}" ] || ca_file=$value ;;
    console) console=$value ;;
    http_proxy | https_proxy | no_proxy) use_proxy "${line%%=*}" "$value" ;;
    token_file) token_file=$value ;;
    state_dir) state_dir=$value ;;
    marker) marker=$value ;;
    sentinel) sentinel=$value ;;
    log) log=$value ;;
    download_url) download_url=$value ;;
    checksums_url) checksums_url=$value ;;
    checksums_name) checksums_name=$value ;;
    "sha256_$arch") sha256=$value sha256_listed=yes ;;
    sha256_*) sha256_listed=yes ;;
    *) fail "unknown parameter: $line" ;;
    esac
  done <"$here/parameters"
}

# tell says what goes wrong, on the console and in the cluster: what the step has said last.
tell() {
  problem="$step: $(tail -n 1 "$log" | sed 's/^[0-9T:-]*Z //' | tr -c '\040-\176' ' ' | tr -d '\042\047\134' | cut -c 1-600)"
  echo "k0smotron: $problem" >"$console" || :
  echo "$problem" >"$state_dir/problem" || :
  if [ -e "$state_dir/join" ]; then
    [ -z "$kubelet_conf" ] || tell_node || :
    return
  fi
  # Once a day each, as Kubernetes forgets them after one, and not without end where every try fails with other words.
  told=$state_dir/told-$(date -u +%Y-%m-%d)
  : >>"$told"
  if ! grep -qxF "$problem" "$told" && [ "$(grep -c '' "$told")" -lt 20 ] && tell_cluster; then
    echo "$problem" >>"$told"
  fi
}

# ended is how every run does, with the status $1.
ended() {
  [ "$1" -eq 0 ] || tell
  exit "$1"
}

# tell_cluster leaves the problem where the manager of this Machine finds it. The join token allows to ask for certificates,
# and for nothing else there; so this is a request that has no signer, and that Kubernetes removes after a day. The machine
# that creates the cluster has no token, and nobody to tell.
tell_cluster() {
  [ -n "$machine" ] && [ -s "$token_file" ] || return 1
  join=$(base64 -d <"$token_file" | gunzip) || return 1
  word_after certificate-authority-data | base64 -d >"$state_dir/cluster-ca.crt"
  curl --fail --silent --show-error --noproxy '*' --max-time 20 --output /dev/null --cacert "$state_dir/cluster-ca.crt" \
    --config - "${api_server:-$(word_after server)}/apis/certificates.k8s.io/v1/certificatesigningrequests" <<END
header = "Authorization: Bearer $(word_after token)"
header = "Content-Type: application/yaml"
data-binary = "{apiVersion: certificates.k8s.io/v1, kind: CertificateSigningRequest, metadata: {generateName: k0smotron-bootstrap-error-, labels: {k0smotron.io/machine-name: '$machine'}, annotations: {k0smotron.io/bootstrap-error: '$problem'}}, spec: {signerName: k0smotron.io/bootstrap-error, usages: [client auth], request: $request}}"
END
}

# tell_node is for a machine that has joined: the token is gone, but it has a Node. The problem stands there until the
# commands have succeeded.
tell_node() {
  if [ ! -s "$state_dir/node" ]; then
    user=$(as_kubelet auth whoami --output='jsonpath={.status.userInfo.username}') || return 1
    echo "${user#system:node:}" >"$state_dir/node"
    sync
  fi
  annotate_node "k0smotron.io/bootstrap-error=$problem"
}

# annotate_node sets or removes an annotation of the Node that tell_node has found.
annotate_node() {
  as_kubelet annotate --overwrite node "$(cat "$state_dir/node")" "$1" >/dev/null
}

# as_kubelet runs kubectl with what the kubelet may do: it changes its own Node alone.
as_kubelet() {
  NO_PROXY='*' no_proxy='*' "$binary" kubectl --kubeconfig="$kubelet_conf" --request-timeout=20s "$@"
}

# word_after prints what follows the key $1 in the join token.
word_after() {
  printf '%s\n' "$join" | sed -n "s/^[ -]*$1: *//p"
}

# request is an empty one, for tell_cluster.
request=LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlHVE1FY0NBUUF3RkRFU01CQUdBMVVFQXd3SmF6QnpiVzkwY205dU1Db3dCUVlESzJWd0F5RUFlSHVkanBTdQpmV3hWWU1tU0NEZUF3RmdRTk14WFR4SXhyYTVDR0tEajhudWdBREFGQmdNclpYQURRUUJROHQvWDg0UWV4djhiCitaWkFxZnI4elcwa3RwK2FIUEdzaWQzWVEvenMwSk1DMjRzcVZRTzFPYWJWTUN0N3J3SmFJaFdZSTlVeEQzK1MKN0JnZTR6NEIKLS0tLS1FTkQgQ0VSVElGSUNBVEUgUkVRVUVTVC0tLS0tCg==

# remember makes $1 exist for good, and whatever was written before it.
remember() {
  sync
  : >"$1"
  sync
}

# once runs the command after the name $1, unless it was done before.
once() {
  step=$1
  shift
  [ ! -e "$state_dir/$step" ] || return 0
  say "$step: started"
  "$@"
  [ ! -e "$state_dir/problem" ] || rm -f "$state_dir/problem"
  remember "$state_dir/$step"
  say "$step: done"
}

run_commands() {
  for script in "$here/$1"/*.sh; do
    [ -e "$script" ] || continue
    name=${script##*/}
    # One that reboots the machine has succeeded, too: that is remembered before this ends.
    ending=''
    trap 'ending=yes' TERM
    once "$1-${name%.sh}" sh "$script"
    trap - TERM
    [ -z "$ending" ] || exit 0
  done
}

# with_arch prints $1 with every {arch} replaced.
with_arch() {
  rest=$1
  while [ "$rest" != "${rest#*\{arch\}}" ]; do
    printf '%s' "${rest%%\{arch\}*}$arch"
    rest=${rest#*\{arch\}}
  done
  printf '%s' "$rest"
}

# curl_file downloads with the arguments of curl. A transfer that stalls is given up.
curl_file() {
  curl --fail --silent --show-error --location --globoff \
    --connect-timeout 30 --speed-limit 1 --speed-time 60 "$@"
}

# get_blob downloads the blob oci://registry/repository@digest to the file $2. A
# registry that wants a token, be it from everybody, says where there is one.
get_blob() {
  repository=${1#oci://*/} registry=${1#oci://}
  blob=https://${registry%%/*}/v2/${repository%@*}/blobs/${1##*@}
  challenge=$(curl --silent --head --max-time 60 "$blob" | tr -d '\r' | sed -n 's/^[Ww]*-[Aa]uthenticate: *Bearer *//p')
  if [ -z "$challenge" ]; then
    curl_file --output "$2" "$blob"
    return
  fi
  token=$(curl_file --get --data-urlencode "service=$(word_of service)" --data-urlencode "scope=$(word_of scope)" \
    "$(word_of realm)" | sed -n 's/.*"\(access_\)\{0,1\}token" *: *"\([^"]*\)".*/\2/p') || return 1
  curl_file --header "Authorization: Bearer $token" --output "$2" "$blob"
}

# word_of prints the value of $1 in the challenge of a registry.
word_of() {
  printf '%s' "$challenge" | sed -n "s/.*$1=\"\([^\"]*\)\".*/\1/p"
}

# get downloads the URL $1 to the file $2.
get() {
  case $1 in oci://*)
    get_blob "$1" "$2"
    return
    ;;
  *) ;;
  esac
  if command -v curl >/dev/null 2>&1; then
    curl_file --output "$2" "$1"
  elif command -v wget >/dev/null 2>&1; then
    wget -q -T 60 -O "$2" "$1"
  else
    say "neither curl nor wget is installed"
    return 1
  fi
}

# find_checksum sets sha256 from the checksums published beside the binary.
# Like everything that runs inside of a condition it cannot rely on set -e.
find_checksum() {
  get "$checksums_url" "$binary.sums" || return 1
  while read -r sum name; do
    [ "${name#\*}" != "$(with_arch "$checksums_name")" ] || sha256=$sum
  done <"$binary.sums"
  rm -f "$binary.sums"
  [ -n "$sha256" ] || {
    say "no checksum of $(with_arch "$checksums_name") in $checksums_url"
    return 1
  }
}

# download leaves the file $2 with what is at the URL $1, or returns 1. The SHA-256
# sum is $3, that in the URL, or nobody knows it.
download() {
  say "downloading $(printf '%s' "$1" | sed 's,//[^/@]*@,//,; s,?.*,,')" # Without credentials.
  get "$1" "$2" || return 1
  expected=$3
  case $1 in oci://*) expected=${1##*@sha256:} ;; *) ;; esac
  [ -n "$expected" ] || return 0
  sum=$(sha256sum "$2") || return 1
  [ "${sum%% *}" = "$expected" ] || {
    say "wrong checksum: the download has ${sum%% *}, expected is $expected"
    return 1
  }
}

download_k0s() {
  [ -z "$checksums_url" ] || find_checksum || return 1
  download "$(with_arch "$download_url")" "$binary.new" "$sha256" || return 1
  chmod 0755 "$binary.new"
  # Where nobody knows the checksum it may be the page of a proxy, or nothing, which a shell runs without complaint.
  { [ -s "$binary.new" ] && "$binary.new" version; } || {
    say "what was downloaded does not run as k0s"
    return 1
  }
}

# until_done repeats a download into the file $1, by the command after it.
until_done() {
  file=$1
  shift
  delay=5
  until "$@"; do
    rm -f "$file"
    [ "$delay" -lt 40 ] || tell
    say "the download failed, next try in $delay s"
    sleep "$delay"
    delay=$((delay < 60 ? delay * 2 : 120))
  done
}

fetch_k0s() {
  if [ -n "$sha256_listed" ] && [ -z "$sha256" ]; then
    fail "no checksum for $arch is listed in downloadOptions.checksums"
  fi
  mkdir -p "${binary%/*}"
  until_done "$binary.new" download_k0s
  sync
  mv -f "$binary.new" "$binary"
}

# fetch_images puts image bundles where k0s imports them before it starts anything.
fetch_images() {
  mkdir -p "$images_dir"
  number=0
  while read -r sha url; do
    number=$((number + 1))
    bundle=$images_dir/k0smotron-$number.tar
    url=$(with_arch "$url")
    until_done "$bundle.new" download "$url" "$bundle.new" "${sha#-}"
    sync
    mv -f "$bundle.new" "$bundle"
  done <"$here/image-bundles"
}

# trust_ca adds certificates to those of the machine, by the command that it has.
trust_ca() {
  [ -n "$ca_file" ] || fail "this system has no folder for certificate authorities that is known here"
  cat "$here/ca-bundle.crt" >"$ca_file"
  if command -v update-ca-trust >/dev/null 2>&1; then update-ca-trust; else update-ca-certificates; fi
}

# protect_pki gives the directories of the certificates the modes that k0s gives
# them. They were made before any command ran: a disk that a command has mounted
# over them hides them, and then k0s would make certificates of its own.
protect_pki() {
  [ -d "$pki_dir" ] || fail "$pki_dir is gone: mount disks at directories below it, not above"
  chmod 0751 "$pki_dir"
  [ ! -d "$pki_dir/etcd" ] || chmod 0711 "$pki_dir/etcd"
}

install_k0s() {
  [ -x "$binary" ] || fail "$binary does not exist or is not executable"
  [ -z "$pki_dir" ] || [ -n "$token_file" ] || protect_pki
  # A command may have mounted a disk of a previous Machine. k0s would use its data and ignore the token.
  if [ -n "$permit" ] && [ -n "$token_file" ] && [ -e "$joined_file" ]; then
    fail "$joined_file belongs to an earlier k0s installation: use an empty disk"
  fi
  set --
  while IFS= read -r argument; do
    set -- "$@" "$argument"
  done <"$here/k0s-arguments"
  "$binary" "$@"
}

# cluster_exists asks whether somebody serves the API with our CA. One silence is
# not enough: a load balancer may still lead some connections here.
cluster_exists() {
  for _ in 1 2 3 4 5; do
    NO_PROXY='*' no_proxy='*' "$binary" kubectl --kubeconfig=/dev/null --server="$api_server" --request-timeout=5s \
      --certificate-authority="$pki_dir/ca.crt" --client-certificate="$pki_dir/ca.crt" --client-key="$pki_dir/ca.key" \
      get --raw=/version && return
    sleep 1
  done
  return 1
}

# start_k0s starts it. A controller without data creates a cluster or joins one,
# and may do so in one boot only: the permit does not outlive it, and the unit
# of k0s starts with the permit or with data. After a boot that ended between
# the two nobody knows how far k0s had come; another machine has to take over.
start_k0s() {
  if [ -n "$permit" ] && [ ! -e "$state_dir/first-start" ]; then
    # Without a token k0s creates a cluster, also on a machine that is installed anew.
    if [ -z "$token_file" ] && cluster_exists; then
      fail "the cluster exists: $api_server answers. This machine would create another one: delete the Machine"
    fi
    mkdir -p "${permit%/*}"
    : >"$permit"
    remember "$state_dir/first-start"
  fi
  if [ -n "$permit" ] && [ ! -e "$permit" ] && [ ! -s "$joined_file" ]; then
    fail "k0s was started before, but $joined_file does not exist: delete the Machine, this one is not resumed"
  fi
  systemctl start "$unit"
}

# has_joined tells whether what k0s leaves behind is there, k0s runs, and, where
# it is asked, it says itself that it has come up.
has_joined() {
  [ -z "$joined_file" ] || [ -s "$joined_file" ] || return 1
  systemctl is-active --quiet "$unit" || return 1
  [ -z "$check_status" ] || "$binary" status >/dev/null 2>&1
}

# wait_until_joined returns when the machine is part of the cluster. k0s retries
# by itself for as long as it takes, and every 5 minutes what it says last is told.
wait_until_joined() {
  start_k0s
  say "waiting until the machine has joined"
  looks=0
  until has_joined; do
    sleep 2
    looks=$((looks + 1))
    [ $((looks % 150)) -ne 0 ] || {
      say "k0s has not joined: $(journalctl --quiet --unit="$unit" --lines=1 --output=cat | sed 's/^time="[^"]*" *//')"
      tell
    }
  done
  # From now on k0s starts with its data alone, in this boot, too.
  [ -z "$permit" ] || rm -f "$permit"
  # k0s does not read the token again once it has what it asked for with it.
  [ -z "$token_file" ] || rm -f "$token_file"
}

bootstrap() {
  command -v systemctl >/dev/null 2>&1 || fail "this machine image has no systemd, which k0s is started by here: use another one"
  [ ! -d "$here/pending" ] || once files sh "$here/install.sh" files
  [ ! -e "$here/ca-bundle.crt" ] || once trust trust_ca
  run_commands pre-k0s
  [ -z "$download_url" ] || once download fetch_k0s
  [ -z "$images_dir" ] || once images fetch_images
  once install install_k0s
  once join wait_until_joined
  run_commands post-k0s
  [ ! -s "$state_dir/node" ] || annotate_node k0smotron.io/bootstrap-error-
  remember "$marker"
  say "this machine is a k0s node"
}

# report_success tells Cluster API. The file is on a file system that does not
# outlive a boot.
report_success() {
  mkdir -p "${sentinel%/*}"
  echo success >"$sentinel"
}

arch=$(machine_arch)
read_parameters
# Commands may call k0s, wherever it is installed.
export PATH="$PATH:${binary%/*}"
(umask 077 && : >>"$log")
exec >>"$log" 2>&1
[ -d "$state_dir" ] || sync # What has written the files here has not seen to that they last.
mkdir -p "$state_dir"
trap 'ended $?' EXIT
[ -e "$marker" ] || bootstrap
report_success
