# The long matrix: every kind of fault with new seeds each time, in containers and simulated.
# A seed is printed first, so a red run is repeated by the job's make command with that SEED.
# It starts only by hand, because one run can use up the 2,000 minutes a month that a free private
# repository has on GitHub.
name: matrix
on:
  workflow_dispatch:
permissions:
  contents: read
jobs:
  docker:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        suite:
          - test-partition
          - suite NAME=pause
          - suite NAME=kill
          - suite NAME=packet
          - suite NAME=clock
          - suite NAME=disk
          - suite NAME=membership
          - suite NAME=chaos
          - suite NAME=soak
        seed: [1, 2, 3]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: 1.27.x
      - run: make ${{ matrix.suite }} CLUSTER=docker TIME=2m SEED=${{ github.run_number }}${{ matrix.seed }}
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: suite-${{ strategy.job-index }}
          path: results/
  stores:
    runs-on: ubuntu-24.04
    timeout-minutes: 120 # one run after the other; some stores are compiled first
    strategy:
      fail-fast: false
      matrix:
        stores: [etcd, "nats,weaviate", "postgres,galera", "redis,redis-cluster,tarantool", "swift,syncthing,cartwheel"]
        seed: [1, 2, 3]
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # upgrades start from earlier releases
      - uses: actions/setup-go@v7
        with:
          go-version: 1.27.x
      - run: make suite NAME=stores CLUSTER=docker STORES=${{ matrix.stores }} TIME=2m SEED=${{ github.run_number }}${{ matrix.seed }}
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: stores-${{ strategy.job-index }}
          path: results/
  official: # recipes on images from a registry; the experimental ones may need changes
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    continue-on-error: true
    strategy:
      fail-fast: false
      matrix:
        store: [alternator, cassandra, garage, riak, scylladb]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: 1.27.x
      - run: make build
      - if: matrix.store != 'garage'
        run: bin/cartwheel test --target ${{ matrix.store }} --nemesis partition,kill
      - if: matrix.store == 'cassandra'
        run: bin/cartwheel findings cassandra --count 1 >>"$GITHUB_STEP_SUMMARY"
      - if: matrix.store == 'garage'
        run: sh docs/examples/garage.sh && bin/cartwheel test --target garage --attach store=garage
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: official-${{ matrix.store }}
          path: results/
  full: # all at once; the nightly job takes a week for these
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v7
        with:
          go-version: 1.27.x
      - run: sudo apt-get update
      - run: sudo apt-get install -y --no-install-recommends protobuf-compiler shellcheck flake8 mypy
      - run: .ci/run full
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: full
          path: results/
  findings: # docs/reference/FINDINGS.md: each must still reproduce, and its control must pass
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    strategy:
      fail-fast: false
      matrix:
        stores: [nats, weaviate, etcd, galera postgres, redis redis-cluster tarantool, swift syncthing]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: 1.27.x
      - run: make build
      - run: bin/cartwheel findings ${{ matrix.stores }} --count 5 >>"$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: findings-${{ strategy.job-index }}
          path: results/
  search: # how long blind hunts need for known bugs; only a false alarm fails the job
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        stores: [etcd, nats, "galera,syncthing,weaviate", cartwheel]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: 1.27.x
      - run: make -s bench NAME=search STORES=${{ matrix.stores }} SEED=${{ github.run_number }}0000 >>"$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: search-${{ strategy.job-index }}
          path: results/
  harness:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        job:
          - mutants CLUSTER=docker
          - test NAME=replay
          - test NAME=ties
          - bench NAME=harness
          - bench NAME=sim SEEDS=2000
          - test NAME=checkers
          - test NAME=fuzz TIME=1m
          - bench NAME=check
          - test RAPID_SEED=0
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the benchmark of the checkers builds the last release
      - uses: actions/setup-go@v7
        with:
          go-version: 1.27.x
      - run: make ${{ matrix.job }}
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: harness-${{ strategy.job-index }}
          path: results/
          if-no-files-found: ignore
  speed: # ratios to the last release; they are shown, and never fail the job
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v7
        with:
          go-version: 1.27.x
      - run: make -s bench NAME=release >>"$GITHUB_STEP_SUMMARY"
  kubernetes:
    runs-on: ubuntu-24.04 # has kind and kubectl
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        job:
          - test-partition CLUSTER=k8s
          - suite NAME=kill CLUSTER=k8s
          - suite NAME=chaos CLUSTER=k8s
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: 1.27.x
      - run: |
          kind create cluster --wait 5m --config - <<END
          apiVersion: kind.x-k8s.io/v1alpha4
          kind: Cluster
          nodes: [{role: control-plane}, {role: worker}, {role: worker}]
          END
      - run: make ${{ matrix.job }}
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: kubernetes-${{ strategy.job-index }}
          path: results/
          if-no-files-found: ignore
  hunt:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: 1.27.x
      - run: make build
      - run: bin/cartwheel hunt --seeds 1000 --first ${{ github.run_number }}0000 --folder results/hunt --summary "$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: hunt
          path: results/hunt
  seeds:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        nemesis: [partition, pause, kill, "partition,pause,kill"]
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: 1.27.x
      - run: make build
      - run: bin/cartwheel sim --seeds 5000 --first ${{ github.run_number }}0000 --keep-going --allow-unknown --nemesis ${{ matrix.nemesis }}
      - uses: actions/upload-artifact@v7
        if: failure()
        with:
          name: seeds-${{ strategy.job-index }}
          path: results/
          if-no-files-found: ignore
