# A worker with many fields set and values that need quoting.
machine: {name: workers-x7k2p, version: v1.36.3+k0s}
join:
  url: https://[fd00::10]:30443
  files:
  - {path: /etc/haproxy/certs/ca.crt, content: "a certificate\n"}
  - {path: /etc/haproxy/haproxy.cfg, content: "frontend fe\n", permissions: "0640"}
  commands:
  - echo "asked for by the control plane"
spec:
  version: v1.36.3+k0s.2
  args:
  - --enable-cloud-provider
  - --kubelet-extra-args=--node-ip=10.0.0.1 --v=2
  - --data-dir=/data/k0s
  - --env=HTTPS_PROXY=http://user:p$$'"`\@proxy:3128
  files:
  - {path: /etc/motd, content: "plain\n"}
  - {path: "/etc/{{ jinja }}", content: "{{ not rendered }} {% nor this %} ${HOME} $(id)\n", permissions: "0640"}
  - {path: /etc/umlaut, content: "für\nalle\n"}
  - {path: /etc/leading-blanks, content: "  two blanks\n\ttab\n\n\n"}
  - {path: /etc/empty, content: ""}
  - {path: /etc/yaml, content: "on"}
  preK0sCommands:
  - modprobe br_netfilter
  - |
    if [ "$(id -u)" = 0 ]; then
      echo 'it''s root'
    fi
  postK0sCommands:
  - echo done > /tmp/post
  k0sInstallDir: /opt/bin
  downloadURL: https://mirror.example.com/k0s/{version}/k0s-{version}-{arch}?v={version}
  downloadOptions:
    checksums:
    - {arch: amd64, sha256: "1111111111111111111111111111111111111111111111111111111111111111"}
    - {arch: arm64, sha256: "2222222222222222222222222222222222222222222222222222222222222222"}
  nodeLabels: {zone: a, example.com/pool: gpu, empty: ""}
  nodeTaints:
  - {key: example.com/gpu, value: "true", effect: NoSchedule}
  - {key: dedicated, effect: NoExecute}
