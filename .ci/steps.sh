# Runs the steps of .ci/nightly or .ci/selftest, which source this file and then call main.
#
# Each step is a function named step_NAME. The first command that fails determines the step's status. The status and
# output are saved in OUT/steps/NAME. A step can save other files there by writing them to $keep.
#
# The report covers the steps of the current run, and every sweep whose --out directory is under OUT. A step that did
# not pass in an earlier run stays in the report until it is rerun.
#
# If the "report" step runs, its status is the script's exit status. Otherwise the script exits with the status of the
# first failing step. A signal stops the current step, but the results so far are kept.
set -uo pipefail
root=$(dirname "$0")/..
export GOFLAGS="${GOFLAGS:-} -buildvcs=false"

# refuse prints a setup error and tells main to exit with status 2. Use it instead of exit: main must first mark the
# steps as unfinished, or a later report could pick up stale results and pass.
refused=''
refuse() {
  echo "$0: $*" >&2
  refused=1
}

work=$(mktemp -d) || refuse "cannot create a temporary directory"
trap 'rm -rf "$work"' EXIT
PATH=${work:+$work:}$PATH
ticketsim=$work/ticketsim
report_flags=()

# fail sets the current step's status, unless the step has already failed.
fail() { status=${status:-$1}; }

# run executes a command and records any failure without aborting the step.
#
# We run the command in the background because bash defers traps until a foreground command exits. Background commands
# ignore SIGINT and SIGQUIT by default, so we reset both signals.
run() {
  [ -z "$stopped" ] || { fail 143 && return; }
  echo "+ $*" >&2
  { trap - INT QUIT && exec "$@"; } &
  wait $!
  while kill -0 $! 2>/dev/null; do wait $!; done # a signal interrupts wait
  wait $! || fail $?
}

# needs checks that a program is installed. If it is not, needs marks the step as skipped and fails.
needs() {
  command -v "$1" >/dev/null && return
  echo "$0: skipping the step $step, which needs $1" >&2
  fail skipped
  return 1
}

# directory prints where the outcome of a step is saved.
directory() { echo "$out/steps/$1${JOB_COMPLETION_INDEX:+-$JOB_COMPLETION_INDEX}"; }

# save copies its input to its output and to a file. It ignores signals, so that a stopped step can still print.
save() {
  trap '' HUP INT TERM PIPE
  exec tee "$1"
}

# record runs a step and saves its outcome in the format of report.Step.
record() {
  local keep began=$SECONDS PATH=$PATH
  keep=$(directory "$1")
  "step_$1" > >(save "$keep/stdout") 2> >(save "$keep/stderr" >&2) || fail 2
  [ -z "$stopped" ] || fail 143
  if [ ! -f "$keep/exit-status" ]; then # Fail, or the report could pass based on partial results.
    mkdir -p "$keep"
    echo "$0: $keep was removed during the run" | tee -a "$keep/stderr" >&2
    fail 2
  fi
  echo "${status:-0}" >"$keep/exit-status"
  echo "-- $1: status ${status:-0}, $((SECONDS - began)) s" >&2
}

step_report() { run "$ticketsim" report "$out" ${report_flags[@]+"${report_flags[@]}"}; }

# retire_report removes the previous report from $out, so that a run that dies early does not leave a stale report
# behind. The arguments are the steps about to run. Call it before any command that might fail.
retire_report() {
  local file
  # An existing report means that the previous run finished. Delete that run's passing results, unless we are only
  # regenerating the report.
  if [ -e "$out/findings.json" ] && [ "$*" != report ]; then
    for file in "$out"/steps/*/exit-status; do
      ! grep -qsx 0 "$file" || rm -rf "${file%/*}"
    done
  fi
  rm -f "$out"/{summary.md,junit.xml,report.html,findings.json} || refuse "cannot remove the previous report"
}

# main runs the given steps and saves their results in $out.
main() {
  local step dir result=''
  [ "$*" = report ] || rm -rf "$out/steps/arguments" "$(directory arguments)"
  # A step counts as unfinished until it has a status, so a run that is killed cannot look as if it had passed.
  for step; do
    [ "$step" != report ] || continue
    if ! declare -F "step_$step" >/dev/null; then
      refuse "unknown step $step; the steps are:" $(declare -F | sed -n 's/.* step_//p')
      step=arguments # stands in for the intended step until the next run
    fi
    dir=$(directory "$step")
    rm -rf "$dir" && mkdir -p "$dir" && : >"$dir/exit-status" || refuse "cannot reset $dir"
  done
  [ -z "$refused" ] || exit 2

  # The report merges results from different shards only if their executables have the same hash. These flags make the
  # executable identical regardless of where it is built.
  local compile=(env CGO_ENABLED=0 go build -C "$root" -trimpath -o "$work/ticketsim")
  # Try to embed VCS information so that findings include the commit. Skip this if there is no .git directory, because
  # Go would use an enclosing repository instead. If git fails, for example because another user owns the clone, build
  # without the information.
  { [ -d "$root/.git" ] && "${compile[@]}" -buildvcs=auto ./cmd/ticketsim 2>/dev/null; } ||
    "${compile[@]}" ./cmd/ticketsim || exit 2
  if [ "$ticketsim" != "$work/ticketsim" ]; then
    mkdir -p "${ticketsim%/*}" && mv -f "$work/ticketsim" "$ticketsim" || exit 2
  fi
  stopped=''
  # Ctrl-C may also kill the process reading our output. Ignore SIGPIPE so that it does not replace the exit status.
  trap 'stopped=1; trap "" PIPE; kill "${!-}" 2>/dev/null' HUP INT TERM
  for step; do
    status=''
    if [ -n "$stopped" ]; then
      result=${result:-143}
    elif [ "$step" = report ]; then
      step_report
      result=$status
    else
      record "$step"
      result=${result:-${status/skipped/3}}
    fi
  done
  exit "${result:-0}"
}
