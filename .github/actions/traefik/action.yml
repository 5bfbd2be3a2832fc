# SPDX-License-Identifier: Apache-2.0
name: traefik
description: Installs Traefik for the gateway tests.
runs:
  using: composite
  steps:
  - shell: bash
    working-directory: ${{ runner.temp }}
    run: |
      release=https://github.com/traefik/traefik/releases/download/v3.7.1 archive=traefik_v3.7.1_linux_amd64.tar.gz
      curl -fsSLO "$release/$archive"
      curl -fsSL "$release/traefik_v3.7.1_checksums.txt" | grep " $archive$" | sha256sum --check
      sudo tar -xzf "$archive" -C /usr/local/bin traefik
