# SPDX-License-Identifier: Apache-2.0
#
# Tests that take too long for pull requests.
name: nightly
on:
  schedule: [{cron: "43 1 * * *"}]
  workflow_dispatch:
permissions: {contents: read}
jobs:
  exhaustive:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
    - uses: actions/checkout@v5
    - uses: ./.github/actions/setup
    - run: make test-exhaustive
  templates:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    env:
      K0S_VERSION: v1.36.3+k0s.2
    steps:
    - uses: actions/checkout@v5
    - uses: ./.github/actions/setup
    - name: Download k0s
      working-directory: ${{ runner.temp }}
      env:
        GH_TOKEN: ${{ github.token }}
      run: |
        gh release download "$K0S_VERSION" --repo k0sproject/k0s --pattern "k0s-$K0S_VERSION-amd64" --pattern sha256sums.txt
        sha256sum --check --ignore-missing sha256sums.txt
        install "k0s-$K0S_VERSION-amd64" k0s
    - run: make test-templates
      env:
        K0S_BINARY: ${{ runner.temp }}/k0s
  conformance:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
    - uses: actions/checkout@v5
    - uses: ./.github/actions/setup
    - run: .ci/sudo-make conformance
    - if: always()
      run: .ci/sudo-make lab-down
  kubernetes-conformance:
    runs-on: ubuntu-24.04
    timeout-minutes: 330
    strategy:
      fail-fast: false
      matrix:
        cluster: [Hosted, Gateway, Machines]
    steps:
    - uses: actions/checkout@v5
    - uses: ./.github/actions/setup
    - uses: ./.github/actions/traefik
    - run: .ci/sudo-make kubernetes-conformance CLUSTER=${{ matrix.cluster }}
    - if: always()
      uses: actions/upload-artifact@v4
      with:
        name: kubernetes-conformance-${{ matrix.cluster }}
        path: dist/kubernetes-conformance
        if-no-files-found: error # The test was skipped.
    - if: always()
      run: .ci/sudo-make lab-down
  soak:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        kind: [Hosted, Machines]
    steps:
    - uses: actions/checkout@v5
    - uses: ./.github/actions/setup
    - run: .ci/sudo-make soak FOCUS=${{ matrix.kind }}
    - if: failure()
      uses: actions/upload-artifact@v4
      with:
        name: soak-${{ matrix.kind }}
        path: dist/soak
    - if: always()
      run: .ci/sudo-make lab-down
