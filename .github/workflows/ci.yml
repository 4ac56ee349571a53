# Checks each push and pull request. For a tag, it attaches archives of the binary to a release.
name: CI

on: [push, pull_request]

permissions:
  contents: read

env:
  # The version is fixed, because the lint denies all warnings, and each version of Rust brings new ones.
  # Use a patch release of the `rust-version` in Cargo.toml, so that CI tests the oldest version that we support.
  RUSTUP_TOOLCHAIN: 1.100.1

jobs:
  # The tests that start replica processes, or have tight bounds on time.
  processes:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - uses: Swatinem/rust-cache@v2
      - run: .ci/run idle processes

  # All other tests.
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - uses: Swatinem/rust-cache@v2
      - run: .ci/run test

  # The checks that do not depend on timing.
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --component clippy,rustfmt
      - uses: Swatinem/rust-cache@v2
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: .ci/run lint bugs reports

  archive:
    if: github.ref_type == 'tag'
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    # A binary from Debian 12 needs only glibc 2.34, so it also runs on Ubuntu 22.04 and RHEL 9. The runner's glibc is too new.
    container: rust:1-bookworm
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      # The checkout belongs to another user, so git would not tell the build its revision.
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --no-self-update
      - run: cargo build --release --locked -p telegraft --message-format json-render-diagnostics >"$RUNNER_TEMP/build.json"
        env:
          # Optimises all crates, which takes about 14 more CPU minutes. A profile's level would not override the levels
          # that Cargo.toml gives to single packages, but rustc gets this flag last.
          RUSTFLAGS: -C opt-level=2
      - run: scripts/check-glibc target/release/telegraft
      - run: target/release/telegraft --version
      - run: target/release/telegraft bench --workload write-heavy --trials 1 --warmup 200ms --duration 1s --quiet
      - run: scripts/make-archive target/release/telegraft .
      - run: scripts/check-notices.py telegraft-*.tar.gz <"$RUNNER_TEMP/build.json"
      - uses: actions/upload-artifact@v7
        with:
          name: telegraft-${{ runner.arch }}
          path: telegraft-*.tar.gz*
          if-no-files-found: error

  # It does not wait for `processes`, whose timing tests can fail on a shared runner. CONTRIBUTING.md has the checks before a tag.
  release:
    needs: [archive, check, test]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v7
      # The checkout may replace an annotated tag by a lightweight one, which lacks the release notes.
      - run: git fetch --force --depth 1 origin "$GITHUB_REF:$GITHUB_REF"
      - uses: actions/download-artifact@v8
        with:
          merge-multiple: true
      # The release exists already if it was created on GitHub's website. Otherwise it gets the archives when it is
      # created, because an immutable release refuses a later upload.
      - run: |
          if gh release view "$GITHUB_REF_NAME"; then
            gh release upload "$GITHUB_REF_NAME" --clobber telegraft-*.tar.gz*
          else
            gh release create "$GITHUB_REF_NAME" --verify-tag --notes-from-tag telegraft-*.tar.gz*
          fi
