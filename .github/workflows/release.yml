# Publishes what compose/release builds, for a tag such as v0.2.0, after the tests have passed.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  test:
    uses: ./.github/workflows/test.yml
  release:
    needs: test
    permissions:
      contents: write
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: sudo compose/release
      # The names don't match, and the step fails, if the tag isn't the project's version.
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file docs/reference/release-notes.md build/archive/kubus-"${GITHUB_REF_NAME#v}"-* build/archive/SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
