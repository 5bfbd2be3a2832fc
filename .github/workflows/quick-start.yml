# SPDX-License-Identifier: Apache-2.0
#
# Runs the commands of docs/quick-start.md without root, with kind and the official images of k0s and Cluster API.
name: quick-start
on:
  pull_request:
  schedule: [{cron: "47 3 * * *"}]
  workflow_dispatch:
permissions: {contents: read}
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true
jobs:
  quick-start:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
    - uses: actions/checkout@v5
    - uses: actions/setup-go@v6
      with: {go-version-file: go.work, cache-dependency-path: "**/go.sum"}
    - name: Install kind, kubectl and clusterctl
      run: |
        go install sigs.k8s.io/kind@v0.33.0
        .github/tools/build binaries kubernetes:kubectl capi:clusterctl >>"$GITHUB_PATH"
    - name: Run the quick start
      env:
        GITHUB_TOKEN: ${{ github.token }} # Raises the rate limit for clusterctl's downloads.
      run: |
        awk '/^```/ {shell = /sh$/; next} shell' docs/quick-start.md >"$RUNNER_TEMP/quick-start.sh"
        bash -euxo pipefail "$RUNNER_TEMP/quick-start.sh"
    - name: Show the state after a failure
      if: failure()
      run: |
        docker ps --all
        kubectl get pods --all-namespaces
        kubectl describe clusters,machines,k0smotroncontrolplanes,k0scontrolplanes,k0sworkerconfigs,k0scontrollerconfigs
