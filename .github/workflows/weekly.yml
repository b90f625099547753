# The checks of .ci/checks.txt that are too long for .ci/run, each in a job of its own, and a report of security advisories.
name: Weekly

on:
  schedule:
    - cron: "17 2 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-latest
    outputs:
      checks: ${{ steps.list.outputs.checks }}
    steps:
      - uses: actions/checkout@v5
      - id: list
        shell: bash
        run: |
          checks=$(cargo xtask soak --list | sort | jq --raw-input . | jq --slurp --compact-output .)
          echo "checks=$checks" >>"$GITHUB_OUTPUT"

  soak:
    needs: list
    runs-on: ubuntu-latest
    # The checks install Debian's packages, and some create namespaces and loop devices.
    container:
      image: rust:1-bookworm
      options: --privileged --init --volume /dev:/dev
    strategy:
      fail-fast: false
      matrix:
        check: ${{ fromJSON(needs.list.outputs.checks) }}
    env:
      CARGO_INCREMENTAL: "0"
      CHECK: ${{ matrix.check }}
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v6
        with:
          go-version: stable
      - uses: actions/setup-node@v5
        with:
          node-version: 20
      - if: matrix.check == 'compat connect-plugins'
        uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 21
      - if: startsWith(matrix.check, 'fuzz ')
        run: rustup toolchain install nightly --profile minimal
      - uses: mamba-org/setup-micromamba@v2
      - run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          rustup component add clippy
          apt-get update
          apt-get install -y --no-install-recommends openjdk-17-jdk-headless maven python3-venv
      - name: ${{ matrix.check }}
        run: |
          trap 'grep -E "^(failed|skipped|retried): " soak.log >>"$GITHUB_STEP_SUMMARY" || true' EXIT
          cargo xtask soak "$CHECK" | tee soak.log
          # This machine must meet every need.
          ! grep -q '^skipped: ' soak.log

  advisories:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
      - run: .ci/install cargo-deny && cargo deny check advisories
