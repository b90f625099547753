# Builds the files of a release: the archive, the Debian package, the image, the chart and their checksums.
# One run of `cargo xtask dist --pgo` builds the profile-guided binary once, so all files contain the same binary.
# The files become an artifact of the workflow run. Nothing is pushed to a registry or published as a release.
name: Release

on:
  push:
    tags: ["v[0-9]*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  dist:
    runs-on: ubuntu-latest
    # The image takes its libraries from this system, and the package runs on this release of Debian or a later one.
    # The container is privileged because buildah mounts file systems.
    container:
      image: rust:1.95-bookworm
      options: --privileged --init
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v5
      - name: Compare the tag with the version
        if: github.ref_type == 'tag'
        run: |
          version=$(cargo pkgid --package klamm)
          if [ "v${version##*@}" != "$GITHUB_REF_NAME" ]; then
            echo "the tag $GITHUB_REF_NAME does not name version ${version##*@}" >&2
            exit 1
          fi
      - name: Install the tools
        run: |
          git config --global --add safe.directory "$GITHUB_WORKSPACE"
          rustup component add llvm-tools
          apt-get update
          apt-get install -y --no-install-recommends \
            binutils buildah busybox ca-certificates curl libgssapi-krb5-2 netcat-openbsd procps tzdata zstd
          cargo install --locked cargo-deb --version 3.8.0
      - name: Test the optimized program
        run: |
          apt-get install -y --no-install-recommends nodejs npm python3-venv
          .ci/install chromium
          cargo run --locked --package xtask -- compat release-binary
      # The Homebrew formulae are omitted, because they name a path on the machine that wrote them.
      - name: Build
        run: cargo run --locked --package xtask -- dist --pgo archive debian image helm monitoring
      - uses: actions/upload-artifact@v4
        with:
          name: klamm
          path: target/dist
          if-no-files-found: error
          compression-level: 0
