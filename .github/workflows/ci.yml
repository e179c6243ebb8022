name: ci
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v7
        with:
          go-version: 1.27.x
      # "make lint" can install its tools only as root
      - run: sudo apt-get update
      - run: sudo apt-get install -y --no-install-recommends protobuf-compiler shellcheck flake8 mypy
      - run: .ci/run
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: results
          path: results/
  newest-go: # a dependency of Pebble names the versions of Go with which it compiles
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: stable
      - run: make build test
