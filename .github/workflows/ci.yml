name: ci
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
concurrency: # a new commit on a pull request cancels the previous run
  group: ci-${{ github.event.pull_request.number || github.sha }}
  cancel-in-progress: true
jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        steps: # every .ci/run step
          - format generate vet lint readme api night
          - test long
          - driver race sweep determinism
          - mutants porcupine
    steps:
      - uses: actions/checkout@de0fac2e4500dabe0009e67214ff5f5447ce83dd # v6.0.2
        with:
          persist-credentials: false
      - uses: actions/setup-go@7a3fe6cf4cb3a834922a1244abfce67bcef6a0c5 # v6.2.0
        with:
          go-version: 1.27.x
          check-latest: true
      - uses: ./.github/actions/toolchains
      - run: .ci/run ${{ matrix.steps }}
