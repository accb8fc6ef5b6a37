# Signs and publishes what compose/release builds, for a tag such as v0.4.0, after the tests have passed, also with sanitizers.
# In the repository's settings, Pages needs the source "GitHub Actions", and the environment github-pages must allow the tags v*.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  test:
    uses: ./.github/workflows/test.yml
  sanitizers:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
          persist-credentials: false
      # test.yml explains the modules. The sanitizers of gcc 12 crash if addresses have more random bits.
      - run: sudo modprobe --all overlay br_netfilter ip_vs btrfs && sudo sysctl vm.mmap_rnd_bits=28
      - run: sudo compose/in-debian 12 tests/run dev e2e
  release:
    needs: [test, sanitizers]
    permissions:
      contents: write
      id-token: write
      attestations: write
      artifact-metadata: write
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: compose/release-notes "${GITHUB_REF_NAME#v}" "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME" >"$RUNNER_TEMP/notes.md"
      - run: sudo compose/release
      # Nothing is signed if the tag isn't the project's version.
      - run: ls build/archive/kubus-"${GITHUB_REF_NAME#v}"-*
      - id: sign
        uses: actions/attest@v4
        with:
          subject-path: |
            build/archive/kubus-*
            build/archive/SHA256SUMS
            build/archive/manual/**
      - uses: actions/upload-pages-artifact@v5
        with:
          path: build/archive/manual
      # Verifies each file with the command of SECURITY.md before it publishes any.
      - run: |
          cp "$BUNDLE" kubus.sigstore.json
          files=(build/archive/kubus-* build/archive/SHA256SUMS)
          for file in "${files[@]}"; do
            gh attestation verify "$file" --bundle kubus.sigstore.json --repo "$GITHUB_REPOSITORY" \
              --signer-workflow "$GITHUB_REPOSITORY/.github/workflows/release.yml" --source-ref "$GITHUB_REF"
          done
          gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file "$RUNNER_TEMP/notes.md" "${files[@]}" kubus.sigstore.json
        env:
          BUNDLE: ${{ steps.sign.outputs.bundle-path }}
          GH_TOKEN: ${{ github.token }}
  site:
    needs: release
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    runs-on: ubuntu-24.04
    steps:
      - id: deploy
        uses: actions/deploy-pages@v5
