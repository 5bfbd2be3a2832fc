# SPDX-License-Identifier: Apache-2.0
namespace: k0smotron-bootstrap
namePrefix: k0smotron-bootstrap-
labels:
- pairs:
    cluster.x-k8s.io/provider: bootstrap-k0smotron
resources:
- ../crd
- ../rbac
- ../manager
- disruption_budget.yaml
