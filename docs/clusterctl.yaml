providers:
- name: k0smotron
  type: BootstrapProvider
  url: https://github.com/k0smotron/k0smotron-bootstrap/releases/latest/bootstrap-components.yaml
- name: k0smotron
  type: ControlPlaneProvider
  url: https://github.com/k0smotron/k0smotron-controlplane-incluster/releases/latest/control-plane-components.yaml
- name: k0smotron-machines
  type: ControlPlaneProvider
  url: https://github.com/k0smotron/k0smotron-controlplane-machines/releases/latest/control-plane-components.yaml
