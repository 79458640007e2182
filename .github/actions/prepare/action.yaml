name: Prepare
description: Installs the prerequisites of tools/servers in a Debian container
runs:
  using: composite
  steps:
    - run: .ci/prepare
      shell: bash
    - uses: mamba-org/setup-micromamba@v2
      with:
        micromamba-binary-path: /usr/local/bin/micromamba
        init-shell: none
        generate-run-shell: false
