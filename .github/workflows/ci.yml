# Checks each push, and makes an archive of the program for each tag.
name: CI

on: push

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - run: rustup update stable
      - run: .ci/run idle test lint

  archive:
    if: github.ref_type == 'tag'
    needs: check
    strategy:
      matrix:
        # A program that is built on an old system also runs on newer ones.
        runner: [ubuntu-22.04, ubuntu-22.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - run: rustup update stable
      - run: cargo build --release --locked
      - run: tar -czf "telegraft-$(uname -m)-linux.tar.gz" LICENSE README.md -C target/release telegraft
      - uses: actions/upload-artifact@v4
        with:
          name: telegraft-${{ runner.arch }}
          path: telegraft-*.tar.gz
