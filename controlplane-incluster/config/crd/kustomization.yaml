# SPDX-License-Identifier: Apache-2.0
resources:
- bases/controlplane.cluster.x-k8s.io_k0smotroncontrolplanes.yaml
- bases/controlplane.cluster.x-k8s.io_k0smotroncontrolplanetemplates.yaml
- bases/controlplane.cluster.x-k8s.io_k0smotronbackups.yaml
- bases/controlplane.cluster.x-k8s.io_k0smotronrestores.yaml
