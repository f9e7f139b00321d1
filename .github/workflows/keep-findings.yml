# Keeps the caches of nightly.yml in a private repository, which sweeps only every fifth night. GitHub deletes a cache
# that is unused for a week, and drops scheduled runs when it is busy. Together, the two workflows restore each cache at
# least every three days, so one dropped run loses no finding. That takes 48 minutes a month.
#
# This is a workflow of its own so that its success cannot hide a night that failed.
name: keep-findings
on:
  schedule:
    - cron: "17 22 4,9,14,19,24,29 * *"
permissions: {}
jobs:
  keep:
    if: github.event.repository.visibility != 'public' && vars.FULL_SCHEDULE != 'true'
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    strategy:
      fail-fast: false
      matrix:
        shard: [0, 1, 2, 3, 4, 5, 6, 7]
    steps:
      - uses: actions/cache/restore@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
        with:
          path: findings
          key: results-${{ strategy.job-index }}-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: results-${{ strategy.job-index }}-
