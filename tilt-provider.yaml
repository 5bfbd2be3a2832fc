- name: k0smotron-bootstrap
  config:
    context: bootstrap
    image: ghcr.io/k0smotron/k0smotron-bootstrap
    label: k0smotron-bootstrap
    version: v0.1.99
    live_reload_deps: [main.go, go.mod, go.sum, api, internal, ../shared]
- name: k0smotron-controlplane-incluster
  config:
    context: controlplane-incluster
    image: ghcr.io/k0smotron/k0smotron-controlplane-incluster
    label: k0smotron-controlplane-incluster
    version: v0.1.99
    live_reload_deps: [main.go, go.mod, go.sum, api, internal, ../shared]
- name: k0smotron-controlplane-machines
  config:
    context: controlplane-machines
    image: ghcr.io/k0smotron/k0smotron-controlplane-machines
    label: k0smotron-controlplane-machines
    version: v0.1.99
    live_reload_deps: [main.go, go.mod, go.sum, api, internal, ../shared, ../bootstrap/api]

# Providers for Cluster API's Tilt setup; see docs/development.md#tilt. Its tilt-prepare command recognizes a list only if the
# file starts with the first item, so this comment must remain at the end.
# SPDX-License-Identifier: Apache-2.0
