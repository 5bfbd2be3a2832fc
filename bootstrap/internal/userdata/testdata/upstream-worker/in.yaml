# A typical worker manifest for k0sproject/k0smotron.
machine: {name: workers-x7k2p, version: v1.36.3}
join: {url: https://10.0.0.10:6443}
spec:
  version: v1.36.3-k0s.2
  useSystemHostname: true
  preInstalledK0s: false
  args:
  - --enable-cloud-provider
  - --kubelet-extra-args="--cloud-provider=external --fail-cgroupv1=false"
  - --labels=k0sproject.io/foo=bar,zone=a
  - --taints=dedicated=gpu:NoSchedule
  files:
  - {path: /tmp/test-file, permissions: "0644", content: test}
