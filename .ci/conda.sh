# Installs pinned programs for .ci/selftest and .ci/regenerate, which source this file.

# The vendor's clients run on these. A driver's runs depend on its runtime, and the scorecard on the runs.
toolchains=(python=3.11.14 pip=26.2.1 rust=1.90.0)

# conda_install uses micromamba to install packages from conda-forge, and puts them first in PATH. They stay in the
# user's cache, because built drivers use them.
conda_install() {
  local prefix
  prefix=${XDG_CACHE_HOME:-$HOME/.cache}/ticketing-selftest/$(echo "$*" | cksum | cut -d ' ' -f 1)
  if [ ! -e "$prefix/complete" ]; then
    rm -rf "$prefix"
    micromamba create -q -y -p "$prefix" --override-channels -c conda-forge "$@" >&2 || return
    : >"$prefix/complete"
  fi
  PATH=$prefix/bin:$PATH
}
