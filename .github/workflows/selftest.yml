# The weekly CI suite tests the simulator and checkers themselves. A failure here does not indicate a client bug.
#
# A run takes about 400 minutes. In a private repository it therefore runs only monthly; see nightly.yml.
name: selftest
on:
  schedule:
    - cron: "17 3 1 * *"
    - cron: "18 3 8,15,23 * *" # skipped without the full schedule
  workflow_dispatch:
permissions:
  contents: read
concurrency: selftest
env:
  NIGHT: ${{ github.run_id }} # stays the same across "Re-run failed jobs"
jobs:
  steps:
    if: >-
      github.event.repository.visibility == 'public' || vars.FULL_SCHEDULE == 'true' ||
      !startsWith(github.event.schedule, '18 ')
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        steps: # every .ci/selftest step except jobs and report
          - long guides module night pages scenarios
          - example policy oracle fingerprints fuzz platforms debugger
          - renumbered
          - mutants
          - mutants_alone mutants_explore mutants_generic
          - interop scorecard driver_determinism driver_mutants
          - runtimes cluster
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - uses: actions/setup-go@7a3fe6cf4cb3a834922a1244abfce67bcef6a0c5 # v6.2.0
        with:
          go-version: 1.27.x
          check-latest: true
      - uses: ./.github/actions/toolchains
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0 # the test cluster's pods need user namespaces
      - run: exec .ci/selftest ${{ matrix.steps }}
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        if: always()
        with:
          name: results-${{ strategy.job-index }}
          if-no-files-found: error
          path: selftest
          retention-days: 30
          overwrite: true # a rerun replaces the artifact
  report:
    needs: steps
    if: always() && needs.steps.result != 'skipped'
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - uses: actions/setup-go@7a3fe6cf4cb3a834922a1244abfce67bcef6a0c5 # v6.2.0
        with:
          go-version: 1.27.x
          check-latest: true
      - uses: actions/download-artifact@37930b1c2abaa49bbe596cd826c3c89aef350131 # v7.0.0
        with:
          pattern: results-*
          path: selftest
          merge-multiple: true
      - run: .ci/selftest jobs report
        env:
          JOBS: ${{ join(needs.*.result, ' ') }} # a job that failed may have uploaded nothing
      - run: cat selftest/summary.md >>"$GITHUB_STEP_SUMMARY"
        if: always()
      - uses: actions/upload-artifact@b7c566a772e6b6bfb58ed0dc250532a479d7789f # v6.0.0
        if: always()
        with:
          name: report
          path: selftest
          retention-days: 30
          overwrite: true # a rerun replaces the artifact
