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
    - uses: actions/setup-go@v6
      with: {go-version-file: go.work, cache-dependency-path: "**/go.sum"}
    - uses: actions/cache@v4
      with:
        path: ~/.cache/k0smotron
        key: test-${{ hashFiles('.github/tools/*/go.sum', 'e2e/lab/binaries/*/go.sum') }}
    - run: make test-exhaustive
