# SPDX-License-Identifier: Apache-2.0
#
# Runs the core scenarios for pull requests and all scenarios nightly.
name: e2e
on:
  pull_request:
  schedule: [{cron: "17 2 * * *"}]
  workflow_dispatch:
permissions: {contents: read}
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true
jobs:
  lab:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    env:
      K0S_NEXT: v1.36.3+k0s.1
      K0S_PREVIOUS: v1.35.7+k0s.0
    steps:
    - uses: actions/checkout@v5
    - uses: ./.github/actions/setup
    - name: Download the k0s releases for the upgrade tests
      working-directory: /tmp
      run: |
        for variable in K0S_NEXT K0S_PREVIOUS; do
          version=${!variable}
          release=https://github.com/k0sproject/k0s/releases/download/${version/+/%2B} binary=k0s-$version-amd64
          curl -fsSLO "$release/$binary"
          curl -fsSL "$release/sha256sums.txt" | grep " \*\?$binary$" | sha256sum --check
          chmod +x "$binary"
          echo "${variable}_BINARY=/tmp/$binary" >>"$GITHUB_ENV"
        done
    - uses: ./.github/actions/traefik
    - if: github.event_name != 'pull_request'
      run: .ci/sudo-make demo demo-clean
    - run: >
        .ci/sudo-make e2e K0S_NEXT_BINARY="$K0S_NEXT_BINARY" K0S_PREVIOUS_BINARY="$K0S_PREVIOUS_BINARY"
        ${{ github.event_name == 'pull_request' && 'CORE=1' || 'NO_TEST_CACHE=1 LONG=1 K0SMOTRON_JOIN_TIMEOUT=15m' }}
    - if: always()
      run: .ci/sudo-make demo-clean
