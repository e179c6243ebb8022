# Within a week, this job runs the tests that a commit does not get. "make nightly SEED=n" repeats
# run number n. matrix.yml has longer runs with more seeds, and the benchmarks.
name: nightly
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  nightly:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # upgrades start from earlier releases
      - uses: actions/setup-go@v7
        with:
          go-version: 1.27.x
      - run: sudo apt-get update
      - run: sudo apt-get install -y --no-install-recommends protobuf-compiler shellcheck flake8 mypy
      - run: make nightly SEED=${{ github.run_number }}
      - uses: actions/upload-artifact@v7
        if: failure() || cancelled()
        with:
          name: results
          path: results/
          retention-days: 14
