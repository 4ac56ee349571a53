# Checks each push, and makes an archive of the program for each tag.
name: CI

on: push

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

  archive:
    if: github.ref_type == 'tag'
    needs: check
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    # A program from Debian 12 needs only glibc 2.34, so it also runs on Ubuntu 22.04 and RHEL 9. The runner's glibc is too new.
    container: rust:1-bookworm
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      # The checkout belongs to another user, so git would not tell the build its revision.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --no-self-update
      - run: cargo build --release --locked
      - run: tar -czf "telegraft-$(uname -m)-linux.tar.gz" LICENSE README.md -C target/release telegraft
      - uses: actions/upload-artifact@v7
        with:
          name: telegraft-${{ runner.arch }}
          path: telegraft-*.tar.gz
