# Tests a tag and builds its artifacts. Publishing them is a manual step; see CONTRIBUTING.md.
name: Release
on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]
permissions:
  contents: read
jobs:
  release-tier:
    uses: ./.github/workflows/release-tier.yaml
  release:
    needs: release-tier
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    container:
      image: golang:1.26-bookworm
      options: --init
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the version comes from the tag
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: tools/servers
      - run: make release RELEASE_TAG="$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v4
        with:
          name: gesta-${{ github.ref_name }}
          path: dist
          if-no-files-found: error
