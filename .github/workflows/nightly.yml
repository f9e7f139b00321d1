# Searches for client bugs: sweeps new seeds on eight machines, runs the model checker and merges the results.
#
# In a public repository, it runs every night, and each machine sweeps for an hour. That takes about 17,000 minutes a
# month, which are free there. A private repository has only 2,000 free minutes. So it runs every fifth night, with
# sweeps of 8 minutes, and selftest.yml runs monthly: about 1,300 minutes a month together, builds included. To lift
# both limits, set the repository variable FULL_SCHEDULE to true.
#
# GitHub disables the schedules of a public repository after 60 days without activity. To restart this one, run
# "gh workflow enable nightly".
#
# The "report" artifact contains report.html and the replay files. This command downloads it, and keeps an earlier copy:
#
#   [ ! -e findings ] || mv findings "findings-$(date +%s)"; gh run download RUN -n report -D findings
#
# Each shard keeps its directories in a cache, and starts by replaying its earlier findings. If it starts without the
# cache, the run's summary says so. GitHub deletes a cache after a week without a run, and a shard that is removed from
# the matrix never reads its own, so commit any replay file that you want to keep. To discard a directory, such as one
# that the report names after CLIENT has changed, run "gh workflow run nightly -f drop=NAME".
name: nightly
on:
  schedule:
    - cron: "17 22 1,6,11,16,21,26 * *" # keep-findings.yml fills the gaps, so that the caches stay
    - cron: "18 22 2-5,7-10,12-15,17-20,22-25,27-31 * *" # skipped without the full schedule
  workflow_dispatch:
    inputs:
      drop:
        description: A directory to discard with its findings, such as shard-3. A * matches any text.
permissions:
  contents: read
concurrency: nightly # one run may wait for an unfinished one; GitHub cancels it if a newer run arrives
env: # To test your own client, set CLIENT or DRIVER; see .ci/nightly.
  CLIENT: ""
  DRIVER: ""
  KNOWN: ""
  REGRESSIONS: ""
  SET_UP: "" # a command every job runs first, for example to build your driver
  NIGHT: ${{ github.run_id }} # stays the same across "Re-run failed jobs", so a failed sweep or step stays failed
jobs:
  sweep:
    if: >-
      github.event.repository.visibility == 'public' || vars.FULL_SCHEDULE == 'true' ||
      !startsWith(github.event.schedule, '18 ')
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    strategy:
      fail-fast: false
      matrix:
        shard: [0, 1, 2, 3, 4, 5, 6, 7] # the same as in keep-findings.yml
    env:
      JOB_COMPLETION_INDEX: ${{ strategy.job-index }}
      JOB_COMPLETIONS: ${{ strategy.job-total }}
      # Keep the sweep below half of timeout-minutes, to leave time for shrinking.
      SWEEP_FOR: ${{ (github.event.repository.visibility == 'public' || vars.FULL_SCHEDULE == 'true') && '1h' || '8m' }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/cache/restore@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
        if: ${{ !cancelled() }} # Whatever else fails, a run must use the cache to keep it.
        id: restore
        with:
          path: findings
          key: results-${{ strategy.job-index }}-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: results-${{ strategy.job-index }}-
      - if: steps.restore.outputs.cache-matched-key == '' # a failed restore only logs a warning
        run: |
          cat >>"$GITHUB_STEP_SUMMARY" <<END
          **Shard $JOB_COMPLETION_INDEX started without its cache, so it did not replay any earlier findings.** That is
          normal in its first run. If an older cache still exists, delete this run's cache to return to it:
          \`gh cache delete results-$JOB_COMPLETION_INDEX-$GITHUB_RUN_ID-$GITHUB_RUN_ATTEMPT\`.
          END
      - if: inputs.drop != '' && steps.restore.outputs.cache-matched-key != ''
        run: find findings -mindepth 1 -maxdepth 1 -name "$(basename "$DROP")" -print -exec rm -r {} +
        env:
          DROP: ${{ inputs.drop }}
      - uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
        with:
          go-version: 1.27.x
          check-latest: true
      - if: env.DRIVER != ''
        uses: ./.github/actions/toolchains
      - run: sh -c "$SET_UP"
      - run: exec .ci/nightly sweep # exec lets the script receive the signal if the run is cancelled
      - uses: actions/cache/save@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
        if: always()
        with:
          path: findings
          key: results-${{ strategy.job-index }}-${{ github.run_id }}-${{ github.run_attempt }}
      - uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
        if: always()
        with:
          name: results-${{ strategy.job-index }}
          if-no-files-found: error
          path: findings
          retention-days: 30
          overwrite: true # a rerun replaces the artifact
  explore:
    if: >-
      github.event.repository.visibility == 'public' || vars.FULL_SCHEDULE == 'true' ||
      !startsWith(github.event.schedule, '18 ')
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/download-artifact@9000827ccba6bdab643e8b6fd33ac0654aef8333 # v8.0.2
        if: github.run_attempt > 1 # A rerun starts from the earlier attempt's results, so that a failed step stands.
        with:
          pattern: results-explore
          path: findings
          merge-multiple: true
      - uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
        with:
          go-version: 1.27.x
          check-latest: true
      - if: env.DRIVER != ''
        uses: ./.github/actions/toolchains
      - run: sh -c "$SET_UP"
      - run: exec .ci/nightly explore regressions
      - uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
        if: always()
        with:
          name: results-explore
          path: findings
          retention-days: 30
          overwrite: true # a rerun replaces the artifact
  report:
    needs: [sweep, explore]
    if: always() && needs.sweep.result != 'skipped'
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
        with:
          go-version: 1.27.x
          check-latest: true
      - uses: actions/download-artifact@9000827ccba6bdab643e8b6fd33ac0654aef8333 # v8.0.2
        with:
          pattern: results-*
          path: findings
          merge-multiple: true
      - if: env.DRIVER != ''
        uses: ./.github/actions/toolchains
      - run: sh -c "$SET_UP"
      - run: .ci/nightly jobs report
        env:
          JOBS: ${{ join(needs.*.result, ' ') }} # a job that failed may have uploaded nothing
      - run: cat findings/summary.md >>"$GITHUB_STEP_SUMMARY"
        if: always()
      - uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
        if: always()
        with:
          name: report
          path: findings
          retention-days: 30
          overwrite: true # a rerun replaces the artifact
