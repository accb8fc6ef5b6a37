# Signs and publishes what compose/release builds, for a tag such as v0.5.0, after the tests have passed, also with sanitizers.
# Started by hand, it is a trial: it tests and builds the same, but signs and publishes nothing. CONTRIBUTING.md has the steps.
name: release
on:
  push:
    tags: ["v*"]
  workflow_dispatch:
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
    timeout-minutes: 300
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
      - name: Check the version and its notes
        run: |
          version=$(sed -n 's/^project(kubus VERSION \([0-9.]*\).*/\1/p' CMakeLists.txt)
          [[ $GITHUB_EVENT_NAME != push || $GITHUB_REF_NAME == "v$version" ]] || { echo "the tag must be v$version"; exit 1; }
          compose/release-notes "$version" "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME" >"$RUNNER_TEMP/notes.md"
      # A runner promises only 14 GB of disk.
      - run: sudo compose/release --save-disk
      - name: Run the quickstart's application with an image from a public registry (untried)
        run: |
          sudo rm -rf build/debian13 build/archive/*/tree # a node refuses Pods on a full disk
          sudo sh build/archive/kubus-*-linux-amd64
          sudo tests/release/from_registry
      # A signature is public too, so a trial ends here.
      - id: sign
        if: github.event_name == 'push'
        uses: actions/attest@v4
        with:
          subject-path: |
            build/archive/kubus-*
            build/archive/SHA256SUMS
            build/archive/manual/**
      - uses: actions/upload-pages-artifact@v5
        if: github.event_name == 'push'
        with:
          path: build/archive/manual
      # Verifies each file with the command of SECURITY.md before it publishes any.
      - if: github.event_name == 'push'
        run: |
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
    if: github.event_name == 'push'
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
