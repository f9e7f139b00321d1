name: toolchains
description: Installs what drivers need. The versions are pinned, because another runtime can change a driver's runs.
runs:
  using: composite
  steps:
    - shell: bash
      run: |
        "$CONDA/bin/conda" create -q -y -p "$RUNNER_TEMP/toolchains" --override-channels -c conda-forge \
          gcc=16.2.0 gxx=16.2.0 python=3.15.1 pip=26.2.1 micromamba=2.9.0
        echo "$RUNNER_TEMP/toolchains/bin" >>"$GITHUB_PATH"
        rustup toolchain install 1.100.1 --profile minimal
        rustup default 1.100.1
