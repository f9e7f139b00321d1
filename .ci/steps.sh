# Runs the steps of .ci/nightly or .ci/selftest, which source this file, set $out and then call main.
#
# Each step is a function named step_NAME. Its status is the first 1 or 4 from a command, or else the first other
# failure. The status and output are saved in $out/steps/NAME. A step can save other files there, through $keep.
#
# Steps and sweeps carry the ID of their run: NIGHT, or else the start time. The report counts only those with its ID,
# so nothing has to be cleaned up between runs. If it is the only step and NIGHT is unset, it covers all of $out.
#
# Once a step has failed with status 1 or 4, that status stands for its NIGHT, whatever the code, because a second
# attempt might miss a rare failure. The script then fails with that NIGHT, whichever steps it runs.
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
resumable='' # a step that goes on when its run is repeated, even though its failure stands
keep=''      # the current step's directory
report_flags=()
[ -z "${NIGHT:-}" ] && [ "$*" = report ] || report_flags=(--night "$night")
# Cron and service managers give a minimal environment. Go needs a home directory for its caches.
export PATH=$PATH:/usr/local/go/bin HOME=${HOME:-~}
command -v go >/dev/null || refusal="go is not in PATH, which is $PATH"
export GOFLAGS="${GOFLAGS:-} -buildvcs=false"

# fail updates the current step's status. It saves a 1 or 4 immediately, because the script may be killed.
fail() {
  if [[ $1 == [14] && $status != [14] ]]; then
    status=$1
    [ -z "$keep" ] || echo "$1 $night" >>"$keep/failed-nights"
  fi
  status=${status:-$1}
}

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

# failed_nights prints "STATUS ID" for each run that has failed in the given step directories.
failed_nights() {
  local dir
  for dir; do
    cat "$dir/failed-nights" 2>/dev/null
    ! grep -qsx '[14]' "$dir/exit-status" || echo "$(<"$dir/exit-status") $(cat "$dir/night")" # from older versions
  done | uniq
}

# standing prints the worst status with which this run has failed in the given step directories, if there is one.
standing() { [ -z "${NIGHT:-}" ] || failed_nights "$@" | grep -xFe "1 $night" -e "4 $night" | sort | sed 's/ .*//;q'; }

# is_ours reports whether a step's directory belongs to this run.
is_ours() { [ "$(cat "$1/night" 2>/dev/null)" = "$night" ]; }

# record runs a step and saves its outcome in the format of report.Step.
record() {
  local keep=$out/steps/$prefix$1$shard began=$SECONDS PATH=$PATH
  status=$(standing "$keep")
  if [ -n "$status" ] && ! { [ "$1" = "$resumable" ] && is_ours "$keep"; }; then
    ! is_ours "$keep" || cat "$keep/stdout"
    echo "-- $1: status $status stands" >&2
    return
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

# reset empties a step's directory, apart from its latest hundred failed runs, and marks the step as unfinished.
reset() {
  mkdir -p "$1" && failed_nights "$1" | tail -n 100 >"$1/new" && mv "$1/new" "$1/failed-nights" &&
    : >"$1/exit-status" && find "$1/" -mindepth 1 ! -name exit-status ! -name failed-nights -delete &&
    echo "$night" >"$1/night" && echo "$started" >"$1/began"
}

# mark removes the previous report and marks the given steps as unfinished, unless they have failed. From then on, this
# run cannot pass unless they all do, even if it is killed or the build fails.
mark() {
  local step dir
  rm -f "$out"/{summary.md,junit.xml,report.html,findings.json} || return
  for step; do
    [ "$step" != report ] && declare -F "step_$step" >/dev/null || continue
    dir=$out/steps/$prefix$step$shard
    [ -n "$(standing "$dir")" ] || reset "$dir" || return
  done
}

# check_marks exits if the report would leave out one of the given steps, because it no longer belongs to this run.
check_marks() {
  local step dir
  for step; do
    dir=$out/steps/$prefix$step$shard
    [ "$step" != report ] && ! is_ours "$dir" && [[ $dir == "$keep" || -z $(standing "$dir") ]] || continue
    echo "$0: $dir was removed during the run, or another run took it over" >&2
    [ -d "$dir" ] || mark "$step"
    exit 2
  done
}

# compile builds $ticketsim. Its flags give every machine the same executable, so that the report can add up shards.
# It ignores any Go workspace, which may belong to a project around this repository.
compile() {
  local build=(env CGO_ENABLED=0 GOWORK=off go build -C "$root" -trimpath -o "$work/ticketsim")
  # Try to embed VCS information so that findings include the commit. Skip this if there is no .git directory, because
  # Go would use an enclosing repository instead. If git fails, for example because another user owns the clone, build
  # without the information.
  { [ -d "$root/.git" ] && "${build[@]}" -buildvcs=auto ./cmd/ticketsim 2>/dev/null; } ||
    "${build[@]}" ./cmd/ticketsim || return
  [ "$ticketsim" = "$work/ticketsim" ] || { mkdir -p "$out" && mv -f "$work/ticketsim" "$ticketsim"; }
}

# finish exits with the given status, unless a step of this run has failed with a worse one.
finish() {
  local failed
  failed=$(standing "$out"/steps/*)
  [ -z "$failed" ] || echo "$0: night $night has failed and stays failed; to start over, use another NIGHT" >&2
  exit $(($1 == 1 ? 1 : ${failed:-$1}))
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
  compile || finish 2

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
  finish "${result:-0}"
}
