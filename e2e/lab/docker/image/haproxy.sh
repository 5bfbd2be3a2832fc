#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
#
# The Docker provider configures 100,000 connections, which needs more file descriptors than some hosts allow.
exec /usr/sbin/haproxy -n 1000 "$@"
