#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# Runs runc without requesting CAP_SYS_RESOURCE. Docker 20.10 requests every capability for privileged containers, which
# fails on hosts that lack this one.
set -eu

previous=
for argument; do
    case $previous in
        --bundle) sed -i 's/"CAP_SYS_RESOURCE",//g' "$argument/config.json" ;;
        --process) sed -i 's/"CAP_SYS_RESOURCE",//g' "$argument" ;;
    esac
    previous=$argument
done
exec runc "$@"
