# Searches the store for an hour each night, with all workloads and faults that it supports.
# That takes over 1,800 runner minutes a month; GitHub's free plan has 2,000 for all private
# repositories together. To use fewer, lower the budget, or run twice a week: "17 2 * * 0,3".
# GitHub removes the state of the search if it is not used for seven days. In a public repository,
# GitHub also turns off the schedule after 60 days without activity.
name: [[.Name]]
on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  hunt:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
[[- with .Build]]
      - name: build the store
        run: [[.]]
[[- end]]
      - uses: OWNER/cartwheel@main # change this to the location of cartwheel's repository
        with:
          start: cartwheel
          arguments: [[.Arguments]]
          artifact: [[.Name]]
          budget: 1h
