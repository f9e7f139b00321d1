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
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
        with:
          go-version: 1.27.x
          check-latest: true
      - uses: ./.github/actions/toolchains
      - run: .ci/run ${{ matrix.steps }}
