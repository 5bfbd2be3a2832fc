# SPDX-License-Identifier: Apache-2.0
#
# Runs the demo and the commands of docs/quick-start.md without root, with kind and the official images of k0s and Cluster API.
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
    - uses: ./.github/actions/setup
    - run: make demo redeploy-bootstrap demo-clean
      env:
        GITHUB_TOKEN: ${{ github.token }}
    - name: Run the quick start
      env:
        GITHUB_TOKEN: ${{ github.token }} # Raises the rate limit for clusterctl's downloads.
      run: |
        awk '/^```/ {shell = /sh$/; next} shell' docs/quick-start.md >"$RUNNER_TEMP/quick-start.sh"
        bash -euxo pipefail "$RUNNER_TEMP/quick-start.sh"
    - name: Show the state after a failure
      if: failure()
      run: |
        export KUBECONFIG=$PWD/management.kubeconfig:$HOME/.cache/k0smotron/demo/kubeconfig
        docker ps --all
        kubectl get pods --all-namespaces
        kubectl describe clusters,machines,k0smotroncontrolplanes,k0scontrolplanes,k0sworkerconfigs,k0scontrollerconfigs
