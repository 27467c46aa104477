# This workflow passes actionlint, but it has never run on GitHub. See "Windows and macOS" in CONTRIBUTING.md.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  linux:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: golang:1.27-bookworm # scripts/need.sh installs Debian 12 packages
      options: --init --cap-add SYS_PTRACE --security-opt seccomp=unconfined # the tests run debuggers
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # golangci-lint compares the code with the first release
      - name: Let Git use a checkout that belongs to another user
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          git config --global --add safe.directory "$GITHUB_WORKSPACE/.git"
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      # `make needs` installs zstd too. A cache that was saved with zstd is not found without it (actions/cache#1169).
      - run: apt-get update && apt-get install --yes --no-install-recommends zstd
      - uses: actions/cache@v6
        with:
          path: |
            /go/pkg/mod
            ~/.cache/go-build
            ~/.cache/symkeep
          key: linux-${{ hashFiles('go.sum', 'scripts/*') }}
      # symkeep adds labels and annotations when it detects GitHub Actions, which would change the output that tests expect.
      - run: env -u GITHUB_ACTIONS .ci/run

  smoke:
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version-file: go.mod
      - run: go test -count 1 -v ./e2e/smoke
