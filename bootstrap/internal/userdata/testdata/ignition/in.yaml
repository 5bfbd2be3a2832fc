# A worker on Fedora CoreOS with an additional Ignition config.
machine: {name: workers-x7k2p, version: v1.36.3}
join: {url: https://10.0.0.10:6443}
spec:
  provisioner:
    type: ignition
    ignition:
      variant: fcos
      version: 1.5.0
      additionalConfig: |
        {"ignition": {"version": "3.2.0"}, "storage": {"files": [{"path": "/etc/mine", "contents": {"source": "data:,mine"}}]}}
  ntp: {servers: [ntp.example.com]}
