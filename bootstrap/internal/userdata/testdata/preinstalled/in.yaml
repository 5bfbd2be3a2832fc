# Preinstalled k0s does not require a version.
machine: {name: workers-x7k2p}
join: {url: "https://10.0.0.10:6443"}
spec:
  preInstalledK0s: true
  k0sInstallDir: /usr/bin
