# The tests that need a Kubernetes cluster, which .ci/run and the nightly job do not have.
name: weekly
on:
  schedule:
    - cron: "47 3 * * 0"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  kubernetes:
    runs-on: ubuntu-24.04 # has kind and kubectl
    timeout-minutes: 90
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
      - run: make test NAME=kubernetes
