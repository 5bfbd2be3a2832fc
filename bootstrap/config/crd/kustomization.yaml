# SPDX-License-Identifier: Apache-2.0
resources:
- bases/bootstrap.cluster.x-k8s.io_k0scontrollerconfigs.yaml
- bases/bootstrap.cluster.x-k8s.io_k0sworkerconfigs.yaml
- bases/bootstrap.cluster.x-k8s.io_k0sworkerconfigtemplates.yaml
- bases/k0smotron.io_jointokenrequests.yaml
