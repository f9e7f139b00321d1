# Installs pinned programs for .ci/selftest and .ci/regenerate, which source this file.

# Toolchains for the vendor's clients. The versions are pinned because a different runtime can change the simulation
# results recorded in the scorecard.
toolchains=(python=3.11.14 pip=26.2.1 rust=1.90.0)

# conda_install installs conda-forge packages with micromamba and prepends them to PATH. It installs into the user's
# cache directory so that the drivers we build keep working after the script exits.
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
