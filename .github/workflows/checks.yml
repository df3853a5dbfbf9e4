# Runs the quick gate for each change, and every test once a week and before a release. Also audits the dependencies.
name: checks
on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 4 * * 1" # vulnerabilities become known without a change
  workflow_call:
    inputs:
      stages: { type: string, default: all }
permissions:
  contents: read
defaults:
  run:
    shell: bash
jobs:
  tests:
    runs-on: ubuntu-24.04
    # `.ci/run` installs packages of Debian as root. Some tests create namespaces, and some leave orphans to process 1.
    container:
      image: python:3.14-bookworm
      options: --privileged --init
    timeout-minutes: 240
    env:
      STAGES: ${{ inputs.stages || (github.event_name == 'schedule' && 'all' || '') }}
      XDG_CACHE_HOME: /cache
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false, fetch-depth: 0 } # the tests of upgrades build the previous release
      - uses: actions/setup-go@v6
        with: { go-version: "1.27", cache: false }
      - uses: actions/setup-node@v5
        with: { node-version: 26 }
      - uses: actions/setup-java@v5
        with: { distribution: temurin, java-version: 25 }
      - name: Install Rust, in one version because each brings new lints
        run: |
          curl --proto =https --silent --show-error --fail https://sh.rustup.rs | sh -s -- -y --default-toolchain 1.100.1
          echo "$HOME/.cargo/bin" >>"$GITHUB_PATH"
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE" # it belongs to the user of the runner
      - uses: actions/cache@v4 # the compiled Rust libraries, and the last release
        with:
          path: /cache/nacos-core-ci
          key: ci-${{ hashFiles('Cargo.lock', 'Cargo.toml', 'tests/released/__init__.py', '.github/workflows/checks.yml') }}
      - run: .ci/run $STAGES

  audit:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with: { persist-credentials: false }
      - run: cargo install --locked cargo-audit
      - run: make audit
