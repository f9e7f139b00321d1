name: toolchains
description: Installs what drivers need. The versions are pinned, because another runtime can change a driver's runs.
runs:
  using: composite
  steps:
    - shell: bash
      run: |
        prefix=$RUNNER_TEMP/toolchains
        "$CONDA/bin/conda" create -q -y -p "$prefix" --override-channels -c conda-forge \
          gcc=16.2.0 gxx=16.2.0 python=3.15.1 pip=26.2.1 micromamba=2.9.0
        # This GCC brings a C library of its own. Point it at the system's, so that it finds libraries from apt.
        flags='--sysroot=/ -B/usr/lib/x86_64-linux-gnu -isystem /usr/include/x86_64-linux-gnu'
        for name in cc c++ gcc g++; do
          wrapper=$prefix/bin/$name
          rm "$wrapper"
          printf '#!/bin/sh\nexec "%s" %s "$@"\n' "$prefix/bin/x86_64-conda-linux-gnu-$name" "$flags" >"$wrapper"
          chmod +x "$wrapper"
        done
        echo "$prefix/bin" >>"$GITHUB_PATH"
        rustup toolchain install 1.100.1 --profile minimal
        rustup default 1.100.1
