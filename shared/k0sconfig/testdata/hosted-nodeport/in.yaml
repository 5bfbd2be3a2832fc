# SPDX-License-Identifier: Apache-2.0
# Node ports differ from the ports k0s listens on.
inputs:
  version: v1.36.3
  api: {externalHost: lab.example.com, externalPort: 30443, port: 6443}
  konnectivity: {externalHost: lab.example.com, externalPort: 30132, port: 8132}
  storage:
    kine: {dataSource: "postgres://user:secret@db:5432/demo"}
user:
  spec:
    storage:
      type: kine
    api:
      externalAddress: lab.example.com
