# Runs the steps of .ci/nightly or .ci/selftest, which source this file, set $out and then call main.
#
# Each step is a function named step_NAME. The first command that fails determines the step's status. The status and
# output are saved in $out/steps/NAME. A step can save other files there by writing them to $keep.
#
# Steps and sweeps carry the ID of their run: NIGHT, or else the start time. The report counts only those with its ID,
# so nothing has to be cleaned up between runs. If it is the only step and NIGHT is unset, it covers all of $out.
#
# A step may have a function build_of_NAME, which prints the code that it tests. If that step fails with status 1 or 4,
# its verdict stands for the same NIGHT and code, because a second attempt might miss a rare failure.
#
# If the "report" step runs, its status is the script's exit status. Otherwise the script exits with the status of the
# first failing step. A signal stops the current step, but the results so far are kept.
set -uo pipefail
root=$(dirname "$0")/..
started=$(date -u +%Y-%m-%dT%H:%M:%SZ)
night=${NIGHT:-$started}
shard=${JOB_COMPLETION_INDEX:+-$JOB_COMPLETION_INDEX} # a suffix for the files of a sharded run
prefix=''    # starts the name of every step's directory
ticketsim='' # where to keep the executable; by default, it is temporary
refusal=''   # describes a bad setting; main prints it and exits, but only after marking the steps
report_flags=()
[ -z "${NIGHT:-}" ] && [ "$*" = report ] || report_flags=(--night "$night")
# Cron and service managers give a minimal environment. Go needs a home directory for its caches.
export PATH=$PATH:/usr/local/go/bin HOME=${HOME:-~}
command -v go >/dev/null || refusal="go is not in PATH, which is $PATH"
export GOFLAGS="${GOFLAGS:-} -buildvcs=false"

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

# save copies its input to its output and to a file. It ignores signals, so that a stopped step can still print.
save() {
  trap '' HUP INT TERM PIPE
  exec tee "$1"
}

# has_verdict reports whether a step's directory holds a failure of this run that stands unless the code has changed.
has_verdict() {
  [ -n "${NIGHT:-}" ] && [ -f "$1/build" ] && grep -qsxF -- "$night" "$1/night" && grep -qsx '[14]' "$1/exit-status"
}

# record runs a step and saves its outcome in the format of report.Step.
record() {
  local keep=$out/steps/$prefix$1$shard began=$SECONDS PATH=$PATH build
  if declare -F "build_of_$1" >/dev/null; then
    build=$("build_of_$1")
    # Compare only what is known. The end is missing if the client cannot be built, which is no evidence of a fix.
    if has_verdict "$keep" && [[ $(<"$keep/build") == "$build"* ]]; then
      status=$(<"$keep/exit-status")
      cat "$keep/stdout"
      echo "-- $1: status $status stands for night $night and this build; to run it again, use another NIGHT" >&2
      return
    fi
    check_marks "$1"
    reset "$keep" && echo "$build" >"$keep/build" || exit 2
  fi
  "step_$1" > >(save "$keep/stdout") 2> >(save "$keep/stderr" >&2) || fail 2
  [ -z "$stopped" ] || fail 143
  check_marks "$1"
  local took=$((SECONDS - began))
  echo "$took" >"$keep/seconds" && echo "${status:-0}" >"$keep/exit-status" || exit 2
  echo "-- $1: status ${status:-0}, $took s" >&2
}

# Fails unless every word in JOBS is "success" and another step of this run is present. A workflow sets JOBS to the
# results of its earlier jobs, because a job that failed may have uploaded nothing.
step_jobs() {
  local marked
  marked=$(grep -lxF -- "$night" "$out"/steps/*/night | wc -l)
  echo "the jobs ended with: ${JOBS:-}; steps found: $((marked - 1))"
  [[ ${JOBS:-} =~ ^(success ?)+$ ]] && ((marked > 1)) || fail 3
}

step_report() { run "$ticketsim" report "$out" ${report_flags[@]+"${report_flags[@]}"}; }

# reset empties a step's directory, and marks the step as unfinished.
reset() {
  mkdir -p "$1" && : >"$1/exit-status" && find "$1/" -mindepth 1 ! -name exit-status -delete &&
    echo "$night" >"$1/night" && echo "$started" >"$1/began"
}

# mark removes the previous report and marks the given steps as unfinished, unless they have a verdict. From then on,
# this run cannot pass unless they all do, even if it is killed or the build fails.
mark() {
  local step dir
  rm -f "$out"/{summary.md,junit.xml,report.html,findings.json} || return
  for step; do
    [ "$step" != report ] && declare -F "step_$step" >/dev/null || continue
    dir=$out/steps/$prefix$step$shard
    has_verdict "$dir" || reset "$dir" || return
  done
}

# check_marks exits unless the given steps still belong to this run. Otherwise the report would leave them out.
check_marks() {
  local step dir
  for step; do
    dir=$out/steps/$prefix$step$shard
    [ "$step" != report ] && [ "$(cat "$dir/night" 2>/dev/null)" != "$night" ] || continue
    echo "$0: $dir was removed during the run, or another run took it over" >&2
    [ -d "$dir" ] || mark "$step"
    exit 2
  done
}

# compile builds $ticketsim. Its flags give every machine the same executable, so that the report can add up shards.
# It ignores any Go workspace, which may belong to a project around this repository.
compile() {
  local build=(env CGO_ENABLED=0 GOWORK=off go build -C "$root" -trimpath -o "$work/ticketsim")
  # Go would mark the commit as modified for any untracked file, such as a saved report. That would be another build,
  # in which this run's verdicts no longer stand.
  local n=${GIT_CONFIG_COUNT:-0} config=()
  [ -n "$(git -C "$root" ls-files --others --exclude-standard '*.go' 2>/dev/null)" ] ||
    config=("GIT_CONFIG_COUNT=$((n + 1))" "GIT_CONFIG_KEY_$n=status.showUntrackedFiles" "GIT_CONFIG_VALUE_$n=no")
  # Try to embed VCS information so that findings include the commit. Skip this if there is no .git directory, because
  # Go would use an enclosing repository instead. If git fails, for example because another user owns the clone, build
  # without the information.
  { [ -d "$root/.git" ] && env ${config[@]+"${config[@]}"} "${build[@]}" -buildvcs=auto ./cmd/ticketsim 2>/dev/null; } ||
    "${build[@]}" ./cmd/ticketsim || return
  [ "$ticketsim" = "$work/ticketsim" ] || { mkdir -p "$out" && mv -f "$work/ticketsim" "$ticketsim"; }
}

# main runs the given steps and saves their results in $out.
main() {
  local step result=''
  mark "$@" || exit 2
  for step; do
    declare -F "step_$step" >/dev/null ||
      refusal="unknown step $step; the steps are: $(declare -F | sed -n 's/.* step_//p' | xargs)"
  done
  [ -z "$refusal" ] || { echo "$0: $refusal" >&2 && exit 2; }

  work=$(mktemp -d) || exit 2
  trap 'rm -rf "$work"' EXIT
  PATH=$work:$PATH ticketsim=${ticketsim:-$work/ticketsim}
  compile || exit 2

  stopped=''
  # Ctrl-C may also kill the process reading our output. Ignore SIGPIPE so that it does not replace the exit status.
  trap 'stopped=1; trap "" PIPE; kill "${!-}" 2>/dev/null' HUP INT TERM
  for step; do
    status=''
    if [ -n "$stopped" ]; then
      result=${result:-143}
    elif [ "$step" = report ]; then
      check_marks "$@"
      step_report
      result=$status
    else
      record "$step"
      result=${result:-${status/skipped/3}}
    fi
  done
  [ -z "$stopped" ] || echo "$0: stopped; to continue this run, repeat the command with NIGHT=$night" >&2
  exit "${result:-0}"
}
