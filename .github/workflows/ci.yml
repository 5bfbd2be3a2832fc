# SPDX-License-Identifier: Apache-2.0
name: ci
on:
  push: {branches: [main]}
  pull_request:
permissions: {contents: read}
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        module: [shared, bootstrap, controlplane-incluster, controlplane-machines, e2e]
    steps:
    - uses: actions/checkout@v5
    - uses: ./.github/actions/setup
    - run: make test-${{ matrix.module }}
    - name: Run the Ignition tests, which need root
      if: matrix.module == 'bootstrap'
      run: CGO_ENABLED=0 go test -trimpath -exec 'sudo env CI=true' -run TestIgnition ./bootstrap/internal/userdata
  lint:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
    - uses: actions/checkout@v5
      with: {fetch-depth: 0} # verify compares the CRDs with the last release.
    - uses: ./.github/actions/setup
    - run: make test-tools lint vet-darwin verify
  macos:
    runs-on: macos-15
    timeout-minutes: 60
    steps:
    - uses: actions/checkout@v5
    - uses: ./.github/actions/setup
    - name: Test with the system's Bash and tools
      run: PATH=/bin:/usr/bin:$PATH make test dist-local
