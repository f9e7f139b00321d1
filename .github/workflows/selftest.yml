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
  NIGHT: ${{ github.run_id }} # stays the same across "Re-run failed jobs", so a failed step stays failed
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
          - example policy applications oracle fingerprints fuzz platforms debugger
          - renumbered
          - mutants
          - mutants_alone mutants_explore mutants_generic
          - interop scorecard driver_determinism driver_mutants
          - runtimes cluster
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/download-artifact@9000827ccba6bdab643e8b6fd33ac0654aef8333 # v8.0.2
        if: github.run_attempt > 1 # A rerun starts from the earlier attempt's results, so that a failed step stands.
        with:
          pattern: results-${{ strategy.job-index }}
          path: selftest
          merge-multiple: true
      - uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
        with:
          go-version: 1.27.x
          check-latest: true
      - uses: ./.github/actions/toolchains
      - run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0 # the test cluster's pods need user namespaces
      - run: exec .ci/selftest ${{ matrix.steps }}
      - uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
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
          path: selftest
          merge-multiple: true
      - run: .ci/selftest jobs report
        env:
          JOBS: ${{ join(needs.*.result, ' ') }} # a job that failed may have uploaded nothing
      - run: cat selftest/summary.md >>"$GITHUB_STEP_SUMMARY"
        if: always()
      - uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
        if: always()
        with:
          name: report
          path: selftest
          retention-days: 30
          overwrite: true # a rerun replaces the artifact
