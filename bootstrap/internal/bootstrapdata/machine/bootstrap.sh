#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Bootstraps this machine as a k0s node. A systemd unit runs this script on every boot.
#
# Each completed step creates a file in the state directory, so the script resumes after a power loss. If a step fails,
# the script exits and systemd restarts it. Once the marker file exists, the script only reports success.
#
# User input is never interpolated into this script. It is read from files in the same directory:
#
#   parameters     one name=value per line
#   k0s-arguments  k0s arguments, one per line
#   image-bundles  one image archive per line: the checksum or "-", and the URL
#   ca-bundle.crt  additional trusted CA certificates
#   pre-k0s/*.sh   commands that run before k0s is installed
#   post-k0s/*.sh  commands that run after the machine has joined
#
# Full-line comments are stripped from user data. Everything else counts toward the size limits of clouds.

set -eu
umask 022

here=${0%/*}
binary='' unit='' joined_file='' check_status='' token_file='' state_dir='' marker='' sentinel='' log=''
permit='' pki_dir='' images_dir='' machine='' api_server='' kubelet_conf='' console='' ca_file='' step=start
release='' subject='' download_url='' checksums_url='' checksums_name='' sha256='' sha256_listed=''

log() {
  echo "$(date -u +%Y-%m-%dT%H:%M:%SZ) $*"
}

fail() {
  log "error: $*"
  exit 1
}

# machine_arch prints the architecture as it is named in k0s releases.
machine_arch() {
  case $(uname -m) in
  x86_64 | amd64) echo amd64 ;;
  aarch64 | arm64) echo arm64 ;;
  arm*) echo arm ;;
  *) uname -m ;;
  esac
}

# use_proxy exports the proxy variable $1 with the value $2. Some programs read only the uppercase name.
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
    release) release=$value ;;
    unit) unit=$value ;;
    joined_file) joined_file=$value ;;
    check_status) check_status=$value ;;
    permit) permit=$value ;;
    pki_dir) pki_dir=$value ;;
    images_dir) images_dir=$value ;;
    machine) machine=$value ;;
    api_server) api_server=$value ;;
    kubelet_conf) kubelet_conf=$value ;;
    # Use the first trust store directory that is writable on this distribution.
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

# report_failure reports the current step and the last log line to the console and to the cluster.
report_failure() {
  failure="$step$subject: $(tail -n 1 "$log" | sed 's/^[0-9T:-]*Z //' | tr -c '\040-\176' ' ' | tr -d '\042\047\134' | cut -c 1-600)"
  echo "k0smotron: $failure" >"$console" || :
  send_failure || :
  # This comes last, because install.sh may stop the unit when the file appears.
  echo "$failure" >"$state_dir/failure" || :
}

send_failure() {
  if [ -e "$state_dir/join" ]; then
    [ -z "$kubelet_conf" ] || report_to_node || :
    return
  fi
  # Report each message once a day, because Kubernetes deletes pending CSRs after a day. Send at most 20 a day, in case
  # every attempt fails with a different message.
  reported=$state_dir/reported-$(date -u +%Y-%m-%d)
  : >>"$reported"
  if ! grep -qxF "$failure" "$reported" && [ "$(grep -c '' "$reported")" -lt 20 ] && report_to_cluster; then
    echo "$failure" >>"$reported"
  fi
}

# on_exit is the EXIT trap. $1 is the exit status.
on_exit() {
  [ "$1" -ne 0 ] || exit 0
  case $(tail -n 1 "$log") in *"$step: started" | '') log "exited with status $1" ;; *) ;; esac
  report_failure
  exit "$1"
}

# report_to_cluster reports a failure before the join. A join token may only create CertificateSigningRequests, so the
# message is an annotation on a CSR that is never signed. The first controller has no token and cannot report this way.
report_to_cluster() {
  [ -n "$machine" ] && [ -s "$token_file" ] || return 1
  join=$(base64 -d <"$token_file" | gunzip) || return 1
  token_field certificate-authority-data | base64 -d >"$state_dir/cluster-ca.crt"
  curl --fail --silent --show-error --noproxy '*' --max-time 20 --output /dev/null --cacert "$state_dir/cluster-ca.crt" \
    --config - "${api_server:-$(token_field server)}/apis/certificates.k8s.io/v1/certificatesigningrequests" <<END
header = "Authorization: Bearer $(token_field token)"
header = "Content-Type: application/yaml"
data-binary = "{apiVersion: certificates.k8s.io/v1, kind: CertificateSigningRequest, metadata: {generateName: k0smotron-bootstrap-error-, labels: {k0smotron.io/machine-name: '$machine'}, annotations: {k0smotron.io/bootstrap-error: '$failure'}}, spec: {signerName: k0smotron.io/bootstrap-error, usages: [client auth], request: $request}}"
END
}

# report_to_node reports a failure after the join, when the token no longer exists. The Node annotation is removed when
# the bootstrap completes.
report_to_node() {
  if [ ! -s "$state_dir/node" ]; then
    user=$(as_kubelet auth whoami --output='jsonpath={.status.userInfo.username}') || return 1
    echo "${user#system:node:}" >"$state_dir/node"
    sync
  fi
  annotate_node "k0smotron.io/bootstrap-error=$failure"
}

# annotate_node sets or removes an annotation on the Node that report_to_node recorded.
annotate_node() {
  as_kubelet annotate --overwrite node "$(cat "$state_dir/node")" "$1" >/dev/null
}

# as_kubelet runs kubectl with the kubelet's credentials, which cannot modify other Nodes.
as_kubelet() {
  NO_PROXY='*' no_proxy='*' "$binary" kubectl --kubeconfig="$kubelet_conf" --request-timeout=20s "$@"
}

# token_field prints the value of the key $1 in the decoded join token.
token_field() {
  printf '%s\n' "$join" | sed -n "s/^[ -]*$1: *//p"
}

# request is a placeholder certificate request for report_to_cluster.
request=LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUlHVE1FY0NBUUF3RkRFU01CQUdBMVVFQXd3SmF6QnpiVzkwY205dU1Db3dCUVlESzJWd0F5RUFlSHVkanBTdQpmV3hWWU1tU0NEZUF3RmdRTk14WFR4SXhyYTVDR0tEajhudWdBREFGQmdNclpYQURRUUJROHQvWDg0UWV4djhiCitaWkFxZnI4elcwa3RwK2FIUEdzaWQzWVEvenMwSk1DMjRzcVZRTzFPYWJWTUN0N3J3SmFJaFdZSTlVeEQzK1MKN0JnZTR6NEIKLS0tLS1FTkQgQ0VSVElGSUNBVEUgUkVRVUVTVC0tLS0tCg==

# mark_done flushes all earlier writes to disk, then durably creates the file $1.
mark_done() {
  sync
  : >"$1"
  sync
}

# once runs a step unless it has already completed. $1 is the step name, and the other arguments are the command.
once() {
  step=$1
  shift
  [ ! -e "$state_dir/$step" ] || return 0
  log "$step: started"
  "$@"
  [ ! -e "$state_dir/failure" ] || rm -f "$state_dir/failure"
  mark_done "$state_dir/$step"
  log "$step: done"
}

run_commands() {
  for script in "$here/$1"/*.sh; do
    [ -e "$script" ] || continue
    name=${script##*/}
    # A command may reboot the machine. Defer SIGTERM until the command is marked as done, so it does not run again.
    stopping=''
    trap 'stopping=yes' TERM
    once "$1-${name%.sh}" sh "$script"
    trap - TERM
    [ -z "$stopping" ] || exit 0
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

# curl_file runs curl with the given arguments and aborts stalled transfers.
curl_file() {
  curl --fail --silent --show-error --location --globoff \
    --connect-timeout 30 --speed-limit 1 --speed-time 60 "$@"
}

# get_blob downloads the blob $1 (oci://registry/repository@digest) to the file $2. If the registry responds with a
# Bearer challenge, get_blob first requests an anonymous token.
get_blob() {
  repository=${1#oci://*/} registry=${1#oci://}
  blob=https://${registry%%/*}/v2/${repository%@*}/blobs/${1##*@}
  challenge=$(curl --silent --head --max-time 60 "$blob" | tr -d '\r' | sed -n 's/^[Ww]*-[Aa]uthenticate: *Bearer *//p')
  if [ -z "$challenge" ]; then
    curl_file --output "$2" "$blob"
    return
  fi
  token=$(curl_file --get --data-urlencode "service=$(challenge_field service)" --data-urlencode "scope=$(challenge_field scope)" \
    "$(challenge_field realm)" | sed -n 's/.*"\(access_\)\{0,1\}token" *: *"\([^"]*\)".*/\2/p') || return 1
  curl_file --header "Authorization: Bearer $token" --output "$2" "$blob"
}

# challenge_field prints the value of the key $1 in the registry's Bearer challenge.
challenge_field() {
  printf '%s' "$challenge" | sed -n "s/.*$1=\"\([^\"]*\)\".*/\1/p"
}

# transfer downloads the URL $1 to the file $2.
transfer() {
  case $1 in oci://*)
    get_blob "$1" "$2"
    return
    ;;
  *) ;;
  esac
  if command -v curl >/dev/null 2>&1; then
    curl_file --output "$2" "$1"
  elif command -v wget >/dev/null 2>&1; then
    set -- -nv -t 3 -O "$2" "$1"
    # BusyBox crashes on -T if it was built without that option, as in Debian 12.
    case $(wget --help 2>&1) in *-T*) set -- -T 60 "$@" ;; *) ;; esac
    wget "$@"
  else
    echo "neither curl nor wget is installed"
    return 1
  fi
}

# get runs transfer and logs the cause of a failure on one line, because report_failure sends only the last line. It
# reduces URLs to their host, because they may contain credentials, and omits the tools' generic advice on certificates.
get() {
  cause=$(transfer "$1" "$2" 2>&1) && return
  log "$(printf 'cannot download from %s : %s' "$1" "$cause" | sed '/^More details/,$d; /insecurely/d
    s,[a-z]*://\([^/ ]*@\)*\([^/? ]*\)[^ ]*,\2,g; 1s/ :/:/' | tr -s '\n' ' ')"
  return 1
}

# find_checksum sets sha256 from the published checksums. It checks errors explicitly because set -e has no effect in a
# function that is called from a condition.
find_checksum() {
  get "$checksums_url" "$binary.sums" || return 1
  while read -r sum name; do
    [ "${name#\*}" != "$(with_arch "$checksums_name")" ] || sha256=$sum
  done <"$binary.sums"
  rm -f "$binary.sums"
  [ -n "$sha256" ] || {
    log "no checksum for $(with_arch "$checksums_name") in $checksums_url"
    return 1
  }
}

# download saves the URL $1 to the file $2. It verifies the file against the digest of an oci URL or, if set, the SHA-256
# checksum $3. Credentials and the query string are omitted from the log.
download() {
  log "downloading $(printf '%s' "$1" | sed 's,//[^/@]*@,//,; s,?.*,,')"
  get "$1" "$2" || return 1
  expected=$3
  case $1 in oci://*) expected=${1##*@sha256:} ;; *) ;; esac
  [ -n "$expected" ] || return 0
  sum=$(sha256sum "$2") || return 1
  [ "${sum%% *}" = "$expected" ] || {
    log "checksum mismatch: got ${sum%% *}, expected $expected"
    return 1
  }
}

download_k0s() {
  [ -z "$checksums_url" ] || find_checksum || return 1
  download "$(with_arch "$download_url")" "$binary.new" "$sha256" || return 1
  chmod 0755 "$binary.new"
  # An unverified download may be a proxy's error page, or an empty file, which a shell would run successfully.
  { [ -s "$binary.new" ] && "$binary.new" version; } || {
    log "the download is not a working k0s binary"
    return 1
  }
}

# retry_download retries a download with backoff. $1 is the output file, and the other arguments are the command.
retry_download() {
  file=$1
  shift
  delay=5
  until "$@"; do
    rm -f "$file"
    [ "$delay" -lt 40 ] || report_failure
    log "the download failed; retrying in $delay s"
    sleep "$delay"
    delay=$((delay < 60 ? delay * 2 : 120))
  done
}

fetch_k0s() {
  subject=" of k0s $release"
  if [ -n "$sha256_listed" ] && [ -z "$sha256" ]; then
    fail "no checksum for $arch is listed in downloadOptions.checksums"
  fi
  mkdir -p "${binary%/*}"
  retry_download "$binary.new" download_k0s
  sync
  mv -f "$binary.new" "$binary"
  subject=''
}

# fetch_images downloads the image bundles to the directory that k0s imports at startup.
fetch_images() {
  mkdir -p "$images_dir"
  number=0
  while read -r sha url; do
    number=$((number + 1))
    bundle=$images_dir/k0smotron-$number.tar
    url=$(with_arch "$url")
    retry_download "$bundle.new" download "$url" "$bundle.new" "${sha#-}"
    sync
    mv -f "$bundle.new" "$bundle"
  done <"$here/image-bundles"
}

# trust_ca adds the CA bundle to the system trust store.
trust_ca() {
  [ -n "$ca_file" ] || fail "cannot install caBundle: no supported trust store directory exists"
  cat "$here/ca-bundle.crt" >"$ca_file"
  if command -v update-ca-trust >/dev/null 2>&1; then update-ca-trust; else update-ca-certificates; fi
}

# protect_pki sets the directory permissions that k0s expects. It fails if a command has mounted a disk over the
# certificates, because k0s would then generate new CAs.
protect_pki() {
  [ -d "$pki_dir" ] || fail "$pki_dir does not exist; do not mount a disk over it"
  chmod 0751 "$pki_dir"
  [ ! -d "$pki_dir/etcd" ] || chmod 0711 "$pki_dir/etcd"
}

install_k0s() {
  [ -x "$binary" ] || fail "$binary does not exist or is not executable"
  # An image or a fixed URL can contain any release. Only the k0s build number may differ.
  found=$("$binary" version)
  [ "${found%%[+-]*}" = "${release%+*}" ] || fail "k0s is $found instead of $release; correct the version, image or downloadURL"
  [ -z "$pki_dir" ] || [ -n "$token_file" ] || protect_pki
  # A command may have mounted a disk of a previous Machine. k0s would start with the data of that Machine.
  if [ -e "$joined_file" ]; then
    fail "$joined_file belongs to an earlier k0s installation: use an empty disk"
  fi
  set --
  while IFS= read -r argument; do
    set -- "$@" "$argument"
  done <"$here/k0s-arguments"
  "$binary" "$@"
}

# cluster_exists reports whether an API server with this cluster's CA responds at the control plane endpoint. It tries
# several times because a load balancer may still route some connections to this machine.
cluster_exists() {
  for _ in 1 2 3 4 5; do
    NO_PROXY='*' no_proxy='*' "$binary" kubectl --kubeconfig=/dev/null --server="$api_server" --request-timeout=5s \
      --certificate-authority="$pki_dir/ca.crt" --client-certificate="$pki_dir/ca.crt" --client-key="$pki_dir/ca.key" \
      get --raw=/version && return
    sleep 1
  done
  return 1
}

# start_k0s starts the k0s unit. A controller may start without etcd data only during the boot that creates the permit
# file. If the machine reboots before k0s has written data, the outcome is unknown and the Machine must be replaced.
start_k0s() {
  if [ -n "$permit" ] && [ ! -e "$state_dir/first-start" ]; then
    # A first controller that is reinstalled with its original user data would create a second cluster.
    if [ -z "$token_file" ] && cluster_exists; then
      fail "a cluster already exists at $api_server and this machine would create a second one; delete the Machine"
    fi
    mkdir -p "${permit%/*}"
    : >"$permit"
    mark_done "$state_dir/first-start"
  fi
  if [ -n "$permit" ] && [ ! -e "$permit" ] && [ ! -s "$joined_file" ]; then
    fail "cannot resume: k0s was started before, but $joined_file does not exist; delete the Machine"
  fi
  systemctl start "$unit"
}

# has_joined reports whether k0s has written joined_file and is running. On a controller, `k0s status` must also succeed.
has_joined() {
  [ -z "$joined_file" ] || [ -s "$joined_file" ] || return 1
  systemctl is-active --quiet "$unit" || return 1
  [ -z "$check_status" ] || "$binary" status >/dev/null 2>&1
}

# wait_until_joined starts k0s and waits for the join. k0s retries indefinitely, so its last log line is reported as a
# failure every 5 minutes.
wait_until_joined() {
  start_k0s
  log "waiting until the machine has joined"
  checks=0
  until has_joined; do
    sleep 2
    checks=$((checks + 1))
    [ $((checks % 150)) -ne 0 ] || {
      log "k0s has not joined: $(journalctl --quiet --unit="$unit" --lines=1 --output=cat | sed 's/^time="[^"]*" *//')"
      report_failure
    }
  done
  # From now on, k0s requires etcd data to start, even during this boot.
  [ -z "$permit" ] || rm -f "$permit"
  # k0s no longer reads the token after it has obtained its credentials.
  [ -z "$token_file" ] || rm -f "$token_file"
}

bootstrap() {
  command -v systemctl >/dev/null 2>&1 || fail "systemd is not installed; use a machine image with systemd"
  [ ! -d "$here/pending" ] || once files sh "$here/install.sh" files
  [ ! -e "$here/ca-bundle.crt" ] || once trust trust_ca
  run_commands pre-k0s
  [ -z "$download_url" ] || once download fetch_k0s
  [ -z "$images_dir" ] || once images fetch_images
  once install install_k0s
  [ ! -e "$here/owners" ] || once owners sh "$here/install.sh" owners
  # shellcheck source=/dev/null
  [ ! -e "$here/restore.sh" ] || . "$here/restore.sh"
  once join wait_until_joined
  run_commands post-k0s
  [ ! -s "$state_dir/node" ] || annotate_node k0smotron.io/bootstrap-error-
  mark_done "$marker"
  log "bootstrap complete"
}

# report_success writes the Cluster API sentinel file. The file is in /run, so it must be written on every boot.
report_success() {
  mkdir -p "${sentinel%/*}"
  echo success >"$sentinel"
}

arch=$(machine_arch)
read_parameters
# Allow the user's commands to call k0s from any installation directory.
export PATH="$PATH:${binary%/*}"
(umask 077 && : >>"$log")
exec >>"$log" 2>&1
# On the first run, flush the files that the provisioner wrote.
[ -d "$state_dir" ] || sync
mkdir -p "$state_dir"
trap 'on_exit $?' EXIT
[ -e "$marker" ] || bootstrap
report_success
