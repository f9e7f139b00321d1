# Runs the steps of .ci/nightly or .ci/selftest, which source this file and then call main.
#
# A step is a function step_NAME, and its status is that of its first command that fails. Status and output are saved in
# OUT/steps/NAME, where the step can leave other files too: that directory is $keep. The report shows a step that has
# passed in this night, and any other until it runs again. It also includes every sweep whose --out is under OUT.
#
# The exit status is that of the report, which weighs all of this. Without the step report, it is that of the first step
# that fails. A signal stops the current step, which keeps its results.
set -uo pipefail
root=$(dirname "$0")/..
export GOFLAGS="${GOFLAGS:-} -buildvcs=false"

# refuse reports why the steps cannot start. Use it instead of exit: main first marks the steps as unfinished, so that a
# later report cannot pass on their earlier results, and then exits with status 2.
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

# fail notes the status of the current step, unless that has failed before.
fail() { status=${status:-$1}; }

# run executes a command, and the step goes on even if that fails. It uses the background because bash defers traps
# during a foreground command. Bash makes a background command ignore SIGINT and SIGQUIT, so run restores both to what
# the script inherited.
run() {
  [ -z "$stopped" ] || { fail 143 && return; }
  echo "+ $*" >&2
  { trap - INT QUIT && exec "$@"; } &
  wait $!
  while kill -0 $! 2>/dev/null; do wait $!; done # a signal interrupts wait
  wait $! || fail $?
}

# needs fails, and marks the step as skipped, unless a program is installed.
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
  if [ ! -f "$keep/exit-status" ]; then # Otherwise the report would pass on whatever results are left.
    mkdir -p "$keep"
    echo "$0: $keep was removed during the run" | tee -a "$keep/stderr" >&2
    fail 2
  fi
  echo "${status:-0}" >"$keep/exit-status"
  echo "-- $1: status ${status:-0}, $((SECONDS - began)) s" >&2
}

step_report() { run "$ticketsim" report "$out" ${report_flags[@]+"${report_flags[@]}"}; }

# retire_report removes what the report in $out has said, so that it cannot pass for the next one, whatever keeps that
# from being written. Call it before anything can fail, with the steps that are to run.
retire_report() {
  local file
  # A report ends a night. Unless it is only written again, a new night begins, in which no step has passed yet.
  if [ -e "$out/findings.json" ] && [ "$*" != report ]; then
    for file in "$out"/steps/*/exit-status; do
      ! grep -qsx 0 "$file" || rm -rf "${file%/*}"
    done
  fi
  rm -f "$out"/{summary.md,junit.xml,report.html,findings.json} || refuse "cannot remove the previous report"
}

# main runs the given steps, with their results in $out.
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

  # The build is a hash of the executable. These flags make that the same on every machine and in every directory, so
  # that a report can add up the shards.
  local compile=(env CGO_ENABLED=0 go build -C "$root" -trimpath -o "$work/ticketsim")
  # With a stamp, a finding names its commit. Without a directory .git, Go would take the stamp from a repository
  # further up. git may also refuse to give one, for example if the clone belongs to another user.
  { [ -d "$root/.git" ] && "${compile[@]}" -buildvcs=auto ./cmd/ticketsim 2>/dev/null; } ||
    "${compile[@]}" ./cmd/ticketsim || exit 2
  if [ "$ticketsim" != "$work/ticketsim" ]; then
    mkdir -p "${ticketsim%/*}" && mv -f "$work/ticketsim" "$ticketsim" || exit 2
  fi
  stopped=''
  # Ctrl-C may also end the reader of this script's output, and SIGPIPE would then replace the exit status.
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
