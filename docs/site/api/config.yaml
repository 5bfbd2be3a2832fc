# SPDX-License-Identifier: Apache-2.0
#
# Configuration of crd-ref-docs; see .github/tools/api-reference.
processor:
  ignoreTypes: ['\.(K0s|JoinToken)\w+List$']
  ignoreFields: ['TypeMeta$']
render:
  kubernetesVersion: "1.36"
