# Runs the steps of .ci/nightly or .ci/selftest, which source this file and then call main.
#
# A step is a function step_NAME. Its status and output are saved in OUT/steps/NAME. The report shows a step that has
# passed in this night, and any other until it runs again. The step can leave further files in that directory, $keep.
# The report also includes every sweep whose --out is under OUT. The exit status is the most severe of all steps; that
# of a skipped step is 3. A signal stops the current step, which keeps its results.
set -uo pipefail
root=$(dirname "$0")/..
export GOFLAGS="${GOFLAGS:-} -buildvcs=false"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
PATH=$work:$PATH
ticketsim=$work/ticketsim
report_flags=()

# run executes a command and notes its status. It uses the background because bash defers traps during a foreground
# command.
run() {
  [ -z "$stopped" ] || return 0
  echo "+ $*" >&2
  "$@" &
  wait $!
  while kill -0 $! 2>/dev/null; do wait $!; done # a signal interrupts wait
  wait $! || statuses+=" $?"
}

# needs fails, and marks the step as skipped, unless a program is installed.
needs() {
  command -v "$1" >/dev/null && return
  echo "$0: skipping the step $step, which needs $1" >&2
  skipped=1
  return 1
}

# worst prints the most severe of the given statuses, in the order of cmd/ticketsim/status.go, or 0 if there are none.
worst() {
  local status
  for status in 1 4 2 130 143 3 "$@"; do
    case " $* " in *" $status "*) echo "$status" && return ;; esac
  done
  echo 0
}

# directory prints where the outcome of a step is saved.
directory() { echo "$out/steps/$1${JOB_COMPLETION_INDEX:+-$JOB_COMPLETION_INDEX}"; }

# save copies its input to its output and to a file. It ignores signals, so that a stopped step can still print.
save() {
  trap '' HUP INT TERM
  exec tee "$1"
}

# record runs a step and saves its outcome in the format of report.Step.
record() {
  local keep earlier=$statuses skipped='' began=$SECONDS PATH=$PATH
  keep=$(directory "$1")
  [ -z "$stopped" ] || { statuses+=" 143" && return; }
  statuses=''
  "step_$1" > >(save "$keep/stdout") 2> >(save "$keep/stderr" >&2) || statuses+=" 2"
  [ -z "$stopped" ] || statuses+=" 143"
  if [ -n "$skipped" ]; then
    statuses=" 3"
    echo skipped >"$keep/exit-status"
  else
    worst $statuses >"$keep/exit-status"
  fi
  echo "-- $1: status $(<"$keep/exit-status"), $((SECONDS - began)) s" >&2
  statuses+=$earlier
}

step_report() { run "$ticketsim" report "$out" ${report_flags[@]+"${report_flags[@]}"}; }

# retire_report removes what the report in $out has said, so that it cannot pass for the next one, whatever keeps that
# from being written. Call it before anything can fail, with the steps that are to run.
retire_report() {
  local status
  # A report ends a night. Unless it is only written again, a new night begins, in which no step has passed yet.
  if [ -e "$out/findings.json" ] && [ "$*" != report ]; then
    for status in "$out"/steps/*/exit-status; do
      ! grep -qsx 0 "$status" || rm -rf "${status%/*}"
    done
  fi
  rm -f "$out"/{summary.md,junit.xml,report.html,findings.json} || exit 2
}

# main runs the given steps, with their results in $out.
main() {
  local step dir
  for step; do
    declare -F "step_$step" >/dev/null && continue
    echo "$0: unknown step $step; the steps are:" $(declare -F | sed -n 's/.* step_//p') >&2
    exit 2
  done
  # A step counts as unfinished until it has a status, so a run that is killed cannot look as if it had passed.
  for step; do
    [ "$step" != report ] || continue
    dir=$(directory "$step")
    rm -rf "$dir" && mkdir -p "$dir" && : >"$dir/exit-status" || exit 2
  done

  # With a stamp, a finding names its commit. Without a directory .git, Go would take the stamp from a repository further
  # up. git may also refuse to give one, for example if the clone belongs to another user.
  { [ -d "$root/.git" ] && go build -C "$root" -buildvcs=auto -o "$work/ticketsim" ./cmd/ticketsim 2>/dev/null; } ||
    go build -C "$root" -o "$work/ticketsim" ./cmd/ticketsim || exit 2
  if [ "$ticketsim" != "$work/ticketsim" ]; then
    mkdir -p "${ticketsim%/*}" && mv -f "$work/ticketsim" "$ticketsim" || exit 2
  fi
  statuses='' stopped=''
  trap 'stopped=1; kill "${!-}" 2>/dev/null' HUP INT TERM
  for step; do
    if [ "$step" = report ]; then step_report; else record "$step"; fi
  done
  exit "$(worst $statuses)"
}
