# SPDX-License-Identifier: Apache-2.0
name: setup
description: Installs Go and the validators, and restores the cache of pinned programs.
runs:
  using: composite
  steps:
  - uses: actions/setup-go@v6
    with: {go-version-file: go.work, cache-dependency-path: "**/go.sum"}
  - uses: actions/cache@v4
    with:
      path: |
        ~/.cache/k0smotron/bin
        ~/.cache/k0smotron/tools
      key: ${{ github.job }}-${{ runner.os }}-${{ runner.arch }}-${{ hashFiles('.github/tools/*/go.sum', 'e2e/lab/binaries/*/go.sum') }}
  - run: .ci/setup >>"$GITHUB_PATH"
    shell: bash
  - name: Raise the inotify limits for nodes in containers
    if: runner.os == 'Linux'
    run: sudo sysctl fs.inotify.max_user_watches=524288 fs.inotify.max_user_instances=512
    shell: bash
