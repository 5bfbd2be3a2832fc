# SPDX-License-Identifier: Apache-2.0
# Only the version is set.
inputs:
  version: v1.36.3+k0s.2
