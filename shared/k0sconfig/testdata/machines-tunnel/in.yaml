# SPDX-License-Identifier: Apache-2.0
# The user sets a konnectivity address that the provider does not manage.
inputs:
  version: v1.35.7+k0s.0
  api: {externalHost: 10.0.0.10, externalPort: 6443}
user:
  spec:
    konnectivity:
      externalAddress: konnectivity.example.com:8443
      agentPort: 8133
