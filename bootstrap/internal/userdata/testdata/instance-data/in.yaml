# cloud-init instance data, and other template syntax that must be preserved.
machine: {name: workers-x7k2p, version: v1.36.3}
join: {url: https://10.0.0.10:6443}
spec:
  args:
  - --kubelet-extra-args=--node-ip={{ ds.meta_data.local_ipv4 }}
  bootCommands:
  - 'echo "{{ .NotOurs }} {% nor this %} {# nor that #}"'
  files:
  - {path: /etc/zone, content: "zone={{ v1.availability_zone }}\n"}
  - {path: /etc/helm, content: "{{ .Values.x }}\n"}
