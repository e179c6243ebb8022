# One runner for at most an hour, which fits the 2,000 minutes a month that a free private repository
# has on GitHub. "make nightly SEED=n" repeats run number n. matrix.yml has all the long tests.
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
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: 1.27.x
      - run: make nightly SEED=${{ github.run_number }}
      - uses: actions/upload-artifact@v7
        if: failure() || cancelled()
        with:
          name: results
          path: results/
          retention-days: 14
