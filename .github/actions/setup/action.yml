# SPDX-License-Identifier: Apache-2.0
name: setup
description: Installs Go and the validators, and restores the cache of pinned programs.
runs:
  using: composite
  steps:
  - uses: actions/setup-go@v6
    with: {go-version: "1.26", check-latest: true, cache-dependency-path: "**/go.sum"}
  - uses: actions/cache@v4
    with:
      path: |
        ~/.cache/k0smotron/bin
        ~/.cache/k0smotron/tools
      key: ${{ github.job }}-${{ runner.os }}-${{ runner.arch }}-${{ hashFiles('.github/tools/*/go.sum', 'e2e/lab/binaries/*/go.sum') }}
  - run: .ci/setup >>"$GITHUB_PATH"
    shell: bash
  - name: Raise the inotify limits for nodes in containers, and allow user namespaces for the script tests
    if: runner.os == 'Linux'
    run: sudo sysctl fs.inotify.max_user_watches=524288 fs.inotify.max_user_instances=512 kernel.apparmor_restrict_unprivileged_userns=0
    shell: bash
