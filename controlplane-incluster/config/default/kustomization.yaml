# SPDX-License-Identifier: Apache-2.0
namespace: k0smotron-controlplane-incluster
namePrefix: k0smotron-controlplane-incluster-
labels:
- pairs:
    cluster.x-k8s.io/provider: control-plane-k0smotron
resources:
- ../crd
- ../rbac
- ../manager
- disruption_budget.yaml
- ../webhook
- ../certmanager
patches:
- path: webhook_ca_patch.yaml
  target:
    group: admissionregistration.k8s.io
