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
    runs-on: ubuntu-latest
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # some tests compare with the commits of releases
          persist-credentials: false
      # The tests need Debian's packages and root. sudo would drop CI, which makes warnings and skipped tests fail.
      - run: sudo CI=true compose/in-debian .ci/run
      - run: sudo CI=true compose/in-debian tests/run long variations
