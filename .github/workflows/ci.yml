# Checks each push and pull request. For a tag, it attaches archives of the binary to a release.
name: CI

on: [push, pull_request]

permissions:
  contents: read

env:
  # The lint denies all warnings, and each version of Rust brings new ones.
  RUSTUP_TOOLCHAIN: 1.95.0

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - run: .ci/run idle test lint

  # It does not wait for `check`, whose timing tests can fail on a shared runner. CONTRIBUTING.md has the checks before a tag.
  archive:
    if: github.ref_type == 'tag'
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    # A binary from Debian 12 needs only glibc 2.34, so it also runs on Ubuntu 22.04 and RHEL 9. The runner's glibc is too new.
    container: rust:1-bookworm
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      # The checkout belongs to another user, so git would not tell the build its revision.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --no-self-update
      - run: cargo build --release --locked -p telegraft
      - run: scripts/check-glibc target/release/telegraft
      - run: target/release/telegraft --version
      - run: |
          archive=telegraft-$(uname -m)-linux.tar.gz
          tar -czf "$archive" LICENSE README.md -C target/release telegraft
          sha256sum "$archive" >"$archive.sha256"
      - uses: actions/upload-artifact@v7
        with:
          name: telegraft-${{ runner.arch }}
          path: telegraft-*.tar.gz*
          if-no-files-found: error

  release:
    needs: archive
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    env:
      GH_REPO: ${{ github.repository }}
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/download-artifact@v7
        with:
          merge-multiple: true
      # The release exists already if it was created on GitHub's website.
      - run: gh release view "$GITHUB_REF_NAME" || gh release create "$GITHUB_REF_NAME" --verify-tag --notes "docs/upgrade.md lists the changes."
      - run: gh release upload "$GITHUB_REF_NAME" --clobber telegraft-*.tar.gz*
