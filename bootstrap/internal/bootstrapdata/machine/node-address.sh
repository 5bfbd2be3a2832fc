#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Resolves spec.nodeAddress and writes the address into the k0s arguments and configuration.
# It runs after preK0sCommands, which may configure the interface, and is retried until it succeeds.
#
# The first line of ../node-address is an ip(8) selector: "dev NAME" or "to CIDR". The other lines are the files to update.
set -eu

exec <"${0%/*}/../node-address"
read -r selector value
# An interface may get its IPv6 address first, so wait for IPv4. A CIDR implies its own address family.
[ "$selector" != dev ] || set -- -4
address=$(ip "$@" -o address show scope global "$selector" "$value" |
  sed -n '/ temporary /d; / tentative /d; s|.* inet6\{0,1\} \([0-9a-f.:]*\).*|\1|p' | head -n 1)
if [ -z "$address" ]; then
  echo "nodeAddress: no address matches $value; available: $(ip -brief address show scope global | tr -s ' \n' ' ')"
  exit 1
fi
while read -r file; do
  sed -i "s/@NODE_ADDRESS@/$address/g" "$file"
done
