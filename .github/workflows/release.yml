# SPDX-License-Identifier: Apache-2.0
#
# A tag <directory>/vX.Y.Z releases one provider; see docs/release.md. Scheduled and manual runs only build and test.
# This workflow has not run on GitHub yet.
name: release
on:
  push: {tags: ["bootstrap/v*", "controlplane-incluster/v*", "controlplane-machines/v*"]}
  schedule: [{cron: "43 3 * * *"}]
  workflow_dispatch:
permissions: {contents: read}
concurrency: ${{ github.workflow }}-${{ github.ref }}
jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
    - uses: actions/checkout@v5
      with: {fetch-depth: 0, persist-credentials: false} # release-check needs the tags of the sibling modules.
    - uses: actions/setup-go@v6
      with: {go-version: "1.26", check-latest: true, cache: false}
    - run: sudo apt-get update && sudo apt-get install -y --no-remove --no-install-recommends shellcheck qemu-user-static
    - if: github.event_name == 'push'
      run: make release-check verify TAG="$GITHUB_REF_NAME"
    - run: make test-release
    - if: github.event_name == 'push'
      uses: actions/upload-artifact@v4
      with: {name: dist, path: dist, if-no-files-found: error, overwrite: true}
  publish:
    if: github.event_name == 'push'
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    environment: release
    permissions:
      contents: read
      packages: write
      id-token: write # For keyless signing.
    steps:
    - uses: actions/checkout@v5
      with: {fetch-depth: 0, persist-credentials: false}
    - uses: actions/setup-go@v6
      with: {go-version: "1.26", check-latest: true, cache: false}
    - uses: actions/download-artifact@v5
      with: {name: dist, path: dist}
    - run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$REGISTRY_TOKEN"
      env:
        REGISTRY_TOKEN: ${{ github.token }}
    - run: make publish TAG="$GITHUB_REF_NAME"
      env:
        RELEASE_TOKEN: ${{ secrets.RELEASE_TOKEN }}
