# SPDX-License-Identifier: Apache-2.0
resources:
- service_account.yaml
- role.yaml
- role_binding.yaml
- own_namespace_role.yaml
- aggregated_role.yaml
