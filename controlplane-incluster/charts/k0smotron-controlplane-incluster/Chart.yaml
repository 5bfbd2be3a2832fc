# SPDX-License-Identifier: Apache-2.0
# Generated from config/default by `make chart`. Do not edit.
apiVersion: v2
appVersion: v0.1.0
description: Cluster API control plane provider that runs k0s control planes as pods
  in the management cluster
home: https://github.com/k0smotron/k0smotron
name: k0smotron-controlplane-incluster
sources:
- https://github.com/k0smotron/k0smotron
type: application
version: 0.1.0
