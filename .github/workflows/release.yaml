# Tests a tag and builds its artifacts. It publishes to PyPI or npm only if the repository's variable PUBLISH_PYPI or
# PUBLISH_NPM is "true". See "Steps for the owner" in CONTRIBUTING.md.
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
      image: golang:1.27-bookworm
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
  pypi:
    needs: release
    if: vars.PUBLISH_PYPI == 'true'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    environment: pypi
    permissions:
      id-token: write # for trusted publishing
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: gesta-${{ github.ref_name }}
          path: dist
      - run: mkdir wheels && mv dist/*.whl wheels
      - uses: pypa/gh-action-pypi-publish@release/v1
        with:
          packages-dir: wheels
          skip-existing: true # a rerun completes a partial upload
  npm:
    needs: release
    if: vars.PUBLISH_NPM == 'true'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    environment: npm
    permissions:
      id-token: write # for trusted publishing
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: gesta-${{ github.ref_name }}
          path: dist
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      # The binaries come first. npm skips a missing optional dependency, and would install a launcher without one.
      - name: Publish the binaries, the launcher and the SDK
        run: |
          for file in ./dist/gestadb-server-[a-z]*.tgz ./dist/gestadb-server-[0-9]*.tgz ./dist/gestadb-[0-9]*.tgz; do
            package=$(tar -xzOf "$file" package/package.json | jq -r '.name + "@" + .version')
            if [ -z "$(npm view "$package" version 2>/dev/null)" ]; then # a rerun completes a partial upload
              npm publish --access public "$file"
            fi
          done
