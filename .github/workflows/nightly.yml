# Sweeps new seeds on eight machines every night and merges the results. Also explores all scopes and runs all mutants.
#
# Each shard resumes from its cached results, which is how the report tells new findings from known ones. If the cache
# is evicted, the sweep restarts at seed 0 and every finding counts as new. Older results remain available as
# artifacts: gh run download RUN --pattern 'results-*'
name: nightly
on:
  schedule:
    - cron: "17 22 * * *"
  workflow_dispatch:
permissions:
  contents: read
concurrency: nightly # an unfinished run delays the next one
jobs:
  cluster:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - uses: actions/setup-go@7a3fe6cf4cb3a834922a1244abfce67bcef6a0c5 # v6.2.0
        with:
          go-version-file: go.mod
      - run: |
          "$CONDA/bin/conda" create -q -y -p "$RUNNER_TEMP/mamba" --override-channels -c conda-forge micromamba=2.9.0
          echo "$RUNNER_TEMP/mamba/bin" >>"$GITHUB_PATH"
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0 # the pods run in user namespaces
      - run: micromamba --version && .ci/nightly cluster
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        if: always()
        with:
          name: results-cluster
          path: findings
          retention-days: 30
          overwrite: true # a rerun replaces the artifact
  drivers:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - uses: actions/setup-go@7a3fe6cf4cb3a834922a1244abfce67bcef6a0c5 # v6.2.0
        with:
          go-version-file: go.mod
      - run: exec .ci/nightly scorecard driver_determinism driver_mutants
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        if: always()
        with:
          name: results-drivers
          path: findings
          retention-days: 30
          overwrite: true # a rerun replaces the artifact
  runtimes:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - uses: actions/setup-go@7a3fe6cf4cb3a834922a1244abfce67bcef6a0c5 # v6.2.0
        with:
          go-version-file: go.mod
      - run: |
          "$CONDA/bin/conda" create -q -y -p "$RUNNER_TEMP/mamba" --override-channels -c conda-forge micromamba=2.9.0
          echo "$RUNNER_TEMP/mamba/bin" >>"$GITHUB_PATH"
      - run: micromamba --version && .ci/nightly runtimes
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        if: always()
        with:
          name: results-runtimes
          path: findings
          retention-days: 30
          overwrite: true # a rerun replaces the artifact
  sweep:
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    strategy:
      fail-fast: false
      matrix:
        shard: [0, 1, 2, 3, 4, 5, 6, 7]
    env:
      JOB_COMPLETION_INDEX: ${{ strategy.job-index }}
      JOB_COMPLETIONS: ${{ strategy.job-total }}
      SWEEP_FOR: 1h # at most 5h: jobs are killed after 6h
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - uses: actions/setup-go@7a3fe6cf4cb3a834922a1244abfce67bcef6a0c5 # v6.2.0
        with:
          go-version-file: go.mod
      - uses: actions/cache/restore@cdf6c1fa76f9f475f3d7449005a359c84ca0f306 # v5.0.3
        with:
          path: findings
          key: results-${{ matrix.shard }}-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: results-${{ matrix.shard }}-
      - run: exec .ci/nightly sweep # with exec, the script gets the signal when somebody cancels the run
      - uses: actions/cache/save@cdf6c1fa76f9f475f3d7449005a359c84ca0f306 # v5.0.3
        if: always()
        with:
          path: findings
          key: results-${{ matrix.shard }}-${{ github.run_id }}-${{ github.run_attempt }}
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        if: always()
        with:
          name: results-${{ matrix.shard }}
          path: findings
          retention-days: 30
          overwrite: true # a rerun replaces the artifact
  report:
    needs: [cluster, drivers, runtimes, sweep, mutants] # every other job; each uploads "findings" as results-*
    if: always()
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - uses: actions/setup-go@7a3fe6cf4cb3a834922a1244abfce67bcef6a0c5 # v6.2.0
        with:
          go-version-file: go.mod
      - uses: actions/download-artifact@37930b1c2abaa49bbe596cd826c3c89aef350131 # v7.0.0
        with:
          pattern: results-*
          path: findings
          merge-multiple: true
      - name: Record failed jobs, which may have uploaded nothing
        if: contains(needs.*.result, 'failure') || contains(needs.*.result, 'cancelled')
        env:
          NEEDS: ${{ toJSON(needs) }}
        run: |
          mkdir -p findings/steps/jobs
          echo "$NEEDS" >findings/steps/jobs/stdout
          echo 3 >findings/steps/jobs/exit-status
      - run: .ci/nightly report
      - run: cat findings/summary.md >>"$GITHUB_STEP_SUMMARY"
        if: always()
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        if: always()
        with:
          name: report
          path: findings/*.* # report.html and its Markdown, JUnit and JSON forms
          overwrite: true
  mutants:
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - uses: actions/setup-go@7a3fe6cf4cb3a834922a1244abfce67bcef6a0c5 # v6.2.0
        with:
          go-version-file: go.mod
      - uses: actions/cache/restore@cdf6c1fa76f9f475f3d7449005a359c84ca0f306 # v5.0.3
        with:
          path: findings
          key: results-mutants-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: results-mutants-
      - run: exec .ci/nightly client policy explore mutants oracle interop fuzz platforms
      - uses: actions/cache/save@cdf6c1fa76f9f475f3d7449005a359c84ca0f306 # v5.0.3
        if: always()
        with:
          path: findings
          key: results-mutants-${{ github.run_id }}-${{ github.run_attempt }}
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        if: always()
        with:
          name: results-mutants
          path: findings
          retention-days: 30
          overwrite: true # a rerun replaces the artifact
