# SPDX-License-Identifier: Apache-2.0
# Log every request without its body. Tests use this log to count requests per ServiceAccount.
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
- level: Metadata
