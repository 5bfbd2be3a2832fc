#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Installs the files that user data has staged and starts the bootstrap unit.
# Infrastructure providers may run it repeatedly, and on a host that belonged to another Machine.
#
#   install.sh                 start, then wait unless cloud-init is the caller
#   install.sh start           install the staged files once and start the unit
#   install.sh wait [SECONDS]  exit with 0 on success; on timeout with 1 if a step is failing, otherwise 2
#   install.sh files           retry the files that could not be installed
#   install.sh owners          set the owners that did not exist when the files were installed
#   install.sh reset [force]   stop the Machine's services, and delete its keys and k0s data
#
# staging.go describes the manifest.

set -eu
umask 022

here=$(cd "${0%install.sh}." && pwd)
root=${here%/etc/k0smotron}
state=$root/var/lib/k0smotron
sentinel=$root/run/cluster-api/bootstrap-success.complete
failure=$state/bootstrap/failure
log=/var/log/k0smotron-bootstrap.log
unit=k0smotron-bootstrap.service

# show prints to both streams, because some providers log only one.
show() {
  echo "k0smotron: $*"
  [ -t 1 ] || echo "k0smotron: $*" >&2
}

report() {
  show "$@"
  (umask 077 && echo "k0smotron: $*" | tee -a "$root$log" "$root/dev/console") >/dev/null 2>&1 || :
}

# entries prints the file lines of the manifest. grep restores the final newline, which the Docker provider drops.
entries() {
  grep . "$here/manifest" | sed 1d
}

reject_host() {
  : >"$here/rejected"
  report "this host has an earlier k0s installation ($1). If it is no longer needed, delete it and its data with" \
    "'k0s stop; k0s reset', then run 'sh $0'"
  exit 1
}

require_unused_host() {
  for service in k0scontroller k0sworker; do
    if systemctl is-active --quiet "$service.service" 2>/dev/null; then reject_host "$service is running"; fi
  done
  for directory in "$data_dir" "${old_data_dir:-$data_dir}"; do
    for name in etcd/member db/state.db pki/admin.conf kubelet.conf; do
      [ ! -e "$root$directory/$name" ] || reject_host "$directory/$name exists"
    done
  done
}

# was_reset reports whether `k0s reset` has removed the service that bootstrap installed.
# The instances of a MachinePool share their user data, so a reused host may see the same ID again.
was_reset() {
  [ -e "$state/bootstrap/install" ] && [ ! -e "$root/etc/systemd/system/k0sworker.service" ] &&
    [ ! -e "$root/etc/systemd/system/k0scontroller.service" ]
}

stop_services() {
  for service in k0smotron-etcd k0scontroller k0sworker; do
    systemctl disable --now "$service.service" 2>/dev/null || :
  done
}

# remove_files removes the generated files, and the other files in /etc/k0s, where control plane providers store scripts
# and keys. Files elsewhere may have replaced files that the host needs. $1 is a pattern for files to retain.
remove_files() {
  entries | sed -n 's,^[0-9]* generated [^/]*,,p; s,^[0-9]* write [^/]*/etc/k0s/,/etc/k0s/,p' |
    grep -Ev "${1:-^$}" | while IFS= read -r name; do rm -f "$root$name"; done
  rm -f "$root/etc/systemd/system/k0smotron-etcd.service"
}

remove_progress() {
  rm -rf "$state/bootstrap" "$state/bootstrap.done" "$root/run/k0smotron/first-start" "$here/pending" "$here/installed" \
    "$here/rejected" "$sentinel"
}

# remove_previous removes the services and files of the previous Machine.
remove_previous() {
  systemctl disable --now "$unit" 2>/dev/null || :
  # The unit may have started k0s since the first check.
  require_unused_host
  report "removing the bootstrap state of the previous Machine"
  stop_services
  remove_files
  rm -f "$here/manifest"
}

# reset_k0s deletes the keys and the datastore first: k0s may be missing or fail, and it unmounts a separate etcd disk
# without erasing it. Only k0s may delete the entire data directory, in which the volumes of pods are mounted.
reset_k0s() {
  kubelet=$(grep '^--kubelet-root-dir=' "$here/k0s-arguments") || :
  runtime=$(grep '^--cri-socket=' "$here/k0s-arguments") || :
  for name in pki etcd/member etcd/restoring restoring db kubelet.conf kubelet/pki; do
    rm -rf "$root${data_dir:?}/$name" || status=1
  done
  [ -z "$kubelet" ] || rm -rf "$root${kubelet#*=}/pki" || status=1
  "$root$(sed -n 's/^binary=//p' "$here/parameters")" reset --data-dir="$data_dir" ${kubelet:+"$kubelet"} \
    ${runtime:+"$runtime"} 2>&1 || status=1
}

# reset_host spares an installation that the latest Machine did not create. If $1 is "force", it also deletes that of an
# earlier Machine.
reset_host() {
  if [ -s "$here/manifest" ]; then
    read -r id data_dir <"$here/manifest"
    # Another Machine was deleted during or after its upload, before the installer could reject the host.
    [ ! -d "$here/staging" ] || grep -qs "^$id " "$here/staging/manifest" || (require_unused_host) >/dev/null 2>&1 || :
  fi
  rm -rf "$here/staging" "$here/pending"
  [ -s "$here/manifest" ] || return 0
  # The caller is unknown. If it is the earlier Machine, its cleanup must not appear to succeed.
  if [ -e "$here/rejected" ] && [ "$1" != force ]; then
    report "retaining the k0s installation of an earlier Machine; 'sh $0 reset force' deletes it and its data"
    return 1
  fi
  # A regular stop would wait for the user's command.
  systemctl kill --signal=KILL "$unit" 2>/dev/null || :
  systemctl disable --now "$unit" 2>/dev/null || :
  stop_services
  status=0 retained=''
  # Until k0s is installed, any k0s data is from a disk that a command has mounted.
  if [ -e "$state/bootstrap/install" ]; then
    reset_k0s
  elif [ -e "$root$data_dir/pki/admin.conf" ]; then
    retained=^$data_dir/
  else
    rm -rf "$root$data_dir/pki" || status=1
  fi
  if [ "$status" -eq 0 ]; then
    remove_progress
    remove_files "$retained"
    rm -f "$here/manifest"
  else
    remove_files '^/etc/k0smotron/(parameters|k0s-arguments)$'
    rm -f "$sentinel"
    report "the reset is incomplete; reboot, then run 'sh $0 reset${1:+ $1}'"
  fi
  sync
  systemctl daemon-reload || :
  return "$status"
}

# append_once skips content that an interrupted run or a previous Machine has appended and that is still present.
append_once() {
  record=$state/appended/$({ echo "$path" && cat "$file"; } | sha256sum | cut -c 1-32)
  if [ -e "$record" ]; then
    case $(cat "$path") in *"$(cat "$file")"*) return ;; *) ;; esac
  fi
  mkdir -p "${record%/*}"
  : >"$record"
  cat "$file" >>"$path"
}

# install_file takes the fields of a manifest line. It writes in place because the path may be a bind mount or a link.
install_file() {
  file=$here/pending/$1
  if [ "$3" = packed ]; then
    base64 -d <"$file" | gunzip >"$file.decoded"
    file=$file.decoded
  fi
  mkdir -p "${path%/*}/"
  (umask 077 && : >>"$path")
  chmod "$4" "$path"
  if [ "$2" = append ]; then append_once; else cat "$file" >"$path"; fi
  # preK0sCommands or `k0s install` may create the owner later.
  [ "$5" = - ] || chown "$5" "$path" 2>/dev/null || printf '%s\n' "$5 $4 $path" >>"$here/owners"
  # chown clears the setuid bit.
  chmod "$4" "$path"
}

set_owners() {
  while read -r owner mode path; do
    [ -e "$path" ] || continue
    chown "$owner" "$path"
    chmod "$mode" "$path"
  done <"$here/owners"
}

install_files() {
  rm -f "$here/owners"
  entries | while IFS= read -r line; do
    path=$root/${line#*/}
    # shellcheck disable=SC2086 # Split the fields before the path.
    install_file ${line%%/*}
  done
  sync
  mv "$here/pending" "$here/installed"
  rm -rf "$here/installed"
  systemctl daemon-reload || :
}

# accept_staged moves new user data out of the directory that a repeated run overwrites.
accept_staged() {
  read -r id data_dir <"$here/staging/manifest"
  old_id='' old_data_dir=''
  [ ! -s "$here/manifest" ] || read -r old_id old_data_dir <"$here/manifest"
  if [ "$id" = "$old_id" ] && ! was_reset; then
    rm -rf "$here/staging" "$here/rejected"
    return
  fi
  # The success of the previous Machine must not count for this one.
  rm -f "$sentinel"
  require_unused_host
  [ -z "$old_id" ] || remove_previous
  remove_progress
  chmod 0700 "$here/staging"
  cp -R "$here/staging" "$here/pending"
  sync
  mv "$here/staging/manifest" "$here/manifest"
  rm -rf "$here/staging"
}

start() {
  [ ! -e "$here/staging/manifest" ] || accept_staged
  if [ -d "$here/pending" ] && [ ! -d "$state/bootstrap" ]; then
    # Generated files come first, so the unit can retry and report a user's file that fails.
    sh "$0" files || :
  fi
  # Without systemd the script only reports that systemd is required.
  command -v systemctl >/dev/null || exec sh "$here/bootstrap.sh"
  systemctl enable "$unit"
  # After a completed bootstrap the unit only writes the sentinel file.
  if [ -e "$state/bootstrap.done" ]; then verb=restart; else verb=start; fi
  systemctl "$verb" --no-block "$unit"
}

# wait_for_result waits for $1 seconds. If $2 is set, it returns at the first failure.
wait_for_result() {
  deadline=$(($(date +%s) + $1))
  until [ -s "$sentinel" ]; do
    remaining=$((deadline - $(date +%s)))
    if [ -s "$failure" ] && { [ -n "${2:-}" ] || [ "$remaining" -le 0 ]; }; then
      show "bootstrap is failing: $(cat "$failure"); see $log"
      return 1
    elif [ "$remaining" -le 0 ]; then
      show "bootstrap has not finished after $1 s and continues in the background; see $log"
      return 2
    fi
    sleep 1
  done
}

# attempt_over_ssh returns early, because an SSH provider retries and cannot delete the Machine during an attempt.
attempt_over_ssh() {
  systemctl is-active --quiet "$unit" || rm -f "$failure"
  start
  if wait_for_result 60 early || [ $? -eq 2 ]; then return; fi
  # Until k0s is installed, `k0s reset` would not keep the unit from starting the cluster on a released host.
  if [ ! -e "$state/bootstrap/install" ]; then
    systemctl disable --now "$unit"
    report "bootstrap is paused until 'sh $0' runs again"
  fi
  return 1
}

# Every branch exits: a repeated run may be rewriting this file.
case ${1:-} in
start) start; exit ;;
files) install_files; exit ;;
owners) set_owners; exit ;;
wait) wait_for_result "${2:-900}"; exit ;;
reset) reset_host "${2:-}"; exit ;;
*)
  # sudo removes SSH_CONNECTION.
  if [ -n "${SSH_CONNECTION:-}${SUDO_USER:-}" ]; then attempt_over_ssh; exit; fi
  start
  # Blocking cloud-init would deadlock commands that wait for it, or for a unit ordered after cloud-final.service.
  if grep -qs scripts/runcmd "/proc/$PPID/cmdline"; then exit; fi
  # The Docker provider permanently fails a machine whose commands fail or exceed 5 minutes. Slow progress must exit with 0.
  wait_for_result 200 || [ $? -eq 2 ]
  exit
  ;;
esac
