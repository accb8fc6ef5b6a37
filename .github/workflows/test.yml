# Runs all tests for a pull request, and for release.yml.
name: test
on:
  pull_request:
  workflow_call:
permissions:
  contents: read
concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # some tests compare with the commits of releases
          persist-credentials: false
      # Kubus and the tests load these with modprobe, which finds no modules in the root of Debian.
      - run: sudo modprobe --all overlay br_netfilter ip_vs btrfs
      # The tests need root and Debian 12, for its clang-format. sudo would drop CI, which makes warnings and skipped tests fail.
      - run: sudo CI=true compose/in-debian 12 .ci/run
      - run: sudo CI=true compose/in-debian 12 tests/run long variations
