# SPDX-License-Identifier: Apache-2.0
# Renders infrastructure-components.yaml for the clusterctl provider "lab".
namespace: infrastructure-lab
namePrefix: infrastructure-lab-
resources:
- ../crd
- ../rbac
- ../manager
labels:
- pairs:
    cluster.x-k8s.io/provider: infrastructure-lab
