#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Restores an etcd snapshot before k0s first starts. bootstrap.sh sources this file, which only a restoring controller has.
#
# The lines of the file "snapshot" are the URL, its SHA-256 checksum, the key and the path of the k0s configuration.
# shellcheck disable=SC2154 # bootstrap.sh sets the variables.

# decrypt_snapshot reads a 16-byte IV followed by AES-256-CTR.
decrypt_snapshot() {
  iv=$(od -An -v -N16 -tx1 "$work/download" | tr -d ' \n')
  tail -c +17 "$work/download" | openssl enc -d -aes-256-ctr -K "$key" -iv "$iv" -out "$work/etcd-snapshot.db"
  rm -f "$work/download"
}

# restore_snapshot creates the etcd data atomically. The etcd directory may be a mount point.
restore_snapshot() {
  { read -r url && read -r checksum && read -r key && read -r config; } <"$here/snapshot"
  etcd_dir=${pki_dir%/*}/etcd work=${pki_dir%/*}/restoring
  rm -rf "$work" "$etcd_dir/restoring"
  [ ! -s "$joined_file" ] || return 0
  mkdir -p "$work" "$etcd_dir"
  chmod 0700 "$work" "$etcd_dir"
  retry_download "$work/download" download "$url" "$work/download" "$checksum"
  decrypt_snapshot
  # k0s takes the peer address from the configuration in the archive, and verifies the hash at the end of the snapshot.
  cat "$config" >"$work/k0s.yaml"
  tar -C "$work" -cf - etcd-snapshot.db k0s.yaml | gzip -1 |
    TMPDIR=$work "$binary" restore --data-dir="$etcd_dir/restoring" --config-out="$work/unused.yaml" -
  if cluster_exists; then
    fail "the cluster already runs at $api_server and this machine would start a second copy; stop the old controllers"
  fi
  sync
  mv "$etcd_dir/restoring/etcd/member" "$etcd_dir/member"
  rm -rf "$work" "$etcd_dir/restoring"
}

once restore restore_snapshot
