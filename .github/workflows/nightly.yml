# Searches for client bugs every night: sweeps new seeds on eight machines, runs the model checker and merges the
# results. The "report" artifact contains report.html and the replay files. To download it:
#
#   gh run download RUN -n report -D findings
#
# Each shard keeps its directory in a cache, and starts by replaying its earlier findings. If it starts without the
# cache, the run's summary says so. If the cache is evicted or the shard is removed from the matrix, those findings are
# lost, so commit any replay file you want to keep. To discard a shard's findings, delete all of its caches.
name: nightly
on:
  schedule:
    - cron: "17 22 * * *"
  workflow_dispatch:
permissions:
  contents: read
concurrency: nightly # an unfinished run delays the next one
env: # To test your own client, set CLIENT or DRIVER; see .ci/nightly.
  CLIENT: ""
  DRIVER: ""
  KNOWN: ""
  REGRESSIONS: ""
  SET_UP: "" # a command every job runs first, for example to build your driver
  NIGHT: ${{ github.run_id }} # stays the same across "Re-run failed jobs"
jobs:
  sweep:
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    strategy:
      fail-fast: false
      matrix:
        shard: [0, 1, 2, 3, 4, 5, 6, 7]
    env:
      JOB_COMPLETION_INDEX: ${{ strategy.job-index }}
      JOB_COMPLETIONS: ${{ strategy.job-total }}
      SWEEP_FOR: 1h # keep below half of timeout-minutes to leave time for shrinking
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - uses: actions/setup-go@7a3fe6cf4cb3a834922a1244abfce67bcef6a0c5 # v6.2.0
        with:
          go-version: 1.26.x
          check-latest: true
      - run: sh -c "$SET_UP"
      - uses: actions/cache/restore@cdf6c1fa76f9f475f3d7449005a359c84ca0f306 # v5.0.3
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
      - run: exec .ci/nightly sweep # exec lets the script receive the signal if the run is cancelled
      - uses: actions/cache/save@cdf6c1fa76f9f475f3d7449005a359c84ca0f306 # v5.0.3
        if: always()
        with:
          path: findings
          key: results-${{ strategy.job-index }}-${{ github.run_id }}-${{ github.run_attempt }}
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        if: always()
        with:
          name: results-${{ strategy.job-index }}
          if-no-files-found: error
          path: findings
          retention-days: 30
          overwrite: true # a rerun replaces the artifact
  explore:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - uses: actions/setup-go@7a3fe6cf4cb3a834922a1244abfce67bcef6a0c5 # v6.2.0
        with:
          go-version: 1.26.x
          check-latest: true
      - run: sh -c "$SET_UP"
      - run: exec .ci/nightly explore regressions
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        if: always()
        with:
          name: results-explore
          path: findings
          retention-days: 30
          overwrite: true # a rerun replaces the artifact
  report:
    needs: [sweep, explore]
    if: always()
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - uses: actions/setup-go@7a3fe6cf4cb3a834922a1244abfce67bcef6a0c5 # v6.2.0
        with:
          go-version: 1.26.x
          check-latest: true
      - uses: actions/download-artifact@37930b1c2abaa49bbe596cd826c3c89aef350131 # v7.0.0
        with:
          pattern: results-*
          path: findings
          merge-multiple: true
      - run: sh -c "$SET_UP"
      - run: .ci/nightly jobs report
        env:
          JOBS: ${{ join(needs.*.result, ' ') }} # a job that failed may have uploaded nothing
      - run: cat findings/summary.md >>"$GITHUB_STEP_SUMMARY"
        if: always()
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        if: always()
        with:
          name: report
          path: findings
          retention-days: 30
          overwrite: true # a rerun replaces the artifact
