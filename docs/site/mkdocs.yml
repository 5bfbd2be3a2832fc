# SPDX-License-Identifier: Apache-2.0
site_name: k0smotron
site_description: Cluster API providers for k0s
site_url: https://k0smotron.github.io/k0smotron/
repo_url: https://github.com/k0smotron/k0smotron
repo_name: k0smotron/k0smotron
edit_uri: edit/main/docs/
docs_dir: ..
site_dir: ../../dist/site
exclude_docs: |
  /site/*
  !/site/extra.css

strict: true
validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn
hooks: [source_links.py]

theme:
  name: material
  font: false # System fonts also work offline.
  icon: {logo: material/hexagon-multiple}
  features:
  - content.action.edit
  - content.code.copy
  - navigation.footer
  - navigation.sections
  - navigation.tabs
  palette:
  - media: "(prefers-color-scheme: light)"
    scheme: default
    toggle: {icon: material/weather-night, name: Switch to dark mode}
  - media: "(prefers-color-scheme: dark)"
    scheme: slate
    toggle: {icon: material/weather-sunny, name: Switch to light mode}
extra_css: [site/extra.css]

markdown_extensions:
- pymdownx.highlight
- pymdownx.quotes: {callouts: true}
- pymdownx.superfences
- toc: {permalink: true}

nav:
- Getting started:
  - Overview: README.md
  - demo.md
  - quick-start.md
  - concepts.md
  - install.md
  - first-cluster.md
  - comparison.md
  - testing.md
  - Migration:
    - From k0sproject's k0smotron: migrate.md
    - migrate-manifests.md
    - Bootstrap configs: bootstrap/fields.md
- Infrastructure:
  - Overview: providers/README.md
  - providers/machine-images.md
  - providers/aws.md
  - providers/azure.md
  - providers/hetzner.md
  - providers/kubevirt.md
  - providers/openstack.md
  - providers/proxmox.md
  - providers/ssh.md
  - providers/vsphere.md
  - clusterclass.md
  - restricted-clusters.md
  - network-access.md
- Control planes:
  - GitOps: gitops.md
  - Encryption and authentication:
    - encryption.md
    - kms.md
    - oidc.md
  - Hosted:
    - Overview: hosted/README.md
    - hosted/production.md
    - hosted/standalone.md
    - hosted/import.md
    - hosted/endpoint.md
    - Ingress and Gateway API: hosted/gateway.md
    - Configuration: hosted/configuration.md
    - hosted/storage.md
    - hosted/high-availability.md
    - hosted/nodes.md
    - hosted/density.md
    - hosted/remote-host.md
    - hosted/backup.md
    - hosted/backup-jobs.md
    - hosted/rollback.md
    - hosted/copies.md
    - hosted/certificates.md
    - hosted/isolation.md
    - Moving: hosted/move.md
    - Deleting: hosted/deletion.md
    - Example output: hosted/example-output.md
  - On Machines:
    - Overview: machines/README.md
    - Networking: machines/networking.md
    - Configuration: machines/configuration.md
    - Operations: machines/operations.md
    - In-place upgrades: machines/in-place.md
    - machines/backup.md
    - machines/deletion.md
    - machines/adoption.md
    - machines/restore.md
    - machines/etcd.md
    - machines/safety.md
    - machines/controllers-without-a-node.md
    - Example output: machines/example-output.md
  - recovery.md
  - disaster-recovery.md
- Upgrades:
  - upgrades/preview.md
  - One cluster: upgrades/cluster.md
  - Many clusters: upgrades/clusterclass.md
  - upgrades/rollback.md
- Workers and bootstrap:
  - bootstrap/workers.md
  - bootstrap/in-place.md
  - bootstrap/machine-pools.md
  - bootstrap/join-tokens.md
  - bootstrap/labels-and-taints.md
  - bootstrap/machine-setup.md
  - bootstrap/private-downloads.md
  - bootstrap/air-gap.md
  - bootstrap/flatcar.md
  - bootstrap/user-data.md
  - bootstrap/controllers.md
- Monitoring:
  - Setup: monitoring/setup.md
  - monitoring/runbooks.md
- Troubleshooting:
  - Overview: troubleshooting/README.md
  - Hosted control planes: troubleshooting/hosted.md
  - Control planes on Machines: troubleshooting/machines.md
  - Bootstrap: troubleshooting/bootstrap.md
  - In-place upgrades: troubleshooting/in-place.md
- Reference:
  - API:
    - Hosted control planes: reference/api/hosted.md
    - Control planes on Machines: reference/api/machines.md
    - reference/api/backup.md
    - Bootstrap: reference/api/bootstrap.md
  - reference/annotations.md
  - reference/events.md
  - reference/k0s-configuration.md
  - reference/metrics.md
  - Flags and RBAC: reference/managers.md
  - versions.md
  - reference/compatibility.md
  - security.md
  - performance.md
  - conformance.md
  - kubernetes-conformance.md
  - robustness.md
- Contributing:
  - architecture.md
  - Design records:
    - design/identity.md
    - design/encryption.md
    - design/etcd-statefulsets.md
    - design/backup-verification.md
    - design/node-proxy.md
  - development.md
  - scenarios.md
  - release.md
