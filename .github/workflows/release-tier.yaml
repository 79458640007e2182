name: Release tier
on:
  workflow_call:
  workflow_dispatch:
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: golang:1.27-bookworm
      options: --init --privileged --shm-size 2g # the packages are installed in namespaces and overlay mounts
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the upgrade tests build the previous release
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: tools/servers release
      - run: make test-release
