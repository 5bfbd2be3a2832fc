# With an external datastore, a joining controller needs certificates but no token.
kind: K0sControllerConfig
machine: {name: tiger-9rcq4, version: v1.36.3}
spec:
  role: Joining
  k0s:
    spec:
      api: {externalAddress: 10.0.0.10}
      storage: {type: kine, kine: {dataSource: "postgres://k0s:secret@10.0.0.5:5432/tiger"}}
