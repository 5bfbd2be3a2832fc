# SPDX-License-Identifier: Apache-2.0
resources:
- bases/controlplane.cluster.x-k8s.io_k0sbackups.yaml
- bases/controlplane.cluster.x-k8s.io_k0scontrolplanes.yaml
- bases/controlplane.cluster.x-k8s.io_k0scontrolplanetemplates.yaml
- bases/controlplane.cluster.x-k8s.io_k0srestores.yaml
