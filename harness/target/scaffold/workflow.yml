# Searches the store for an hour each night, with all workloads and faults that it supports.
# That takes over 1,800 runner minutes a month; GitHub's free plan has 2,000 for all private
# repositories together. To use fewer, lower the budget, or run twice a week: "17 2 * * 0,3".
# Start the first search by hand, in the Actions tab. Do so again if a night is UNKNOWN because
# GitHub has removed the state of the search, as it does after seven days without use. In a public
# repository, GitHub also turns off the schedule after 60 days without activity.
#
[[- if .Compares]]
# A second job searches each pull request for ten minutes. Both jobs fail only for a regression:
# they build an older commit too, and only list the failures which that commit already has.
[[- else]]
# The target file does not build the store from this repository, so the job cannot compare commits,
# and fails for every failure that is not known. To change that, see "Run in CI" in the manual.
[[- end]]
name: [[.Name]]
on:
  schedule:
    - cron: "17 2 * * *"
[[- if .Compares]]
  pull_request:
[[- end]]
  workflow_dispatch:
[[- if .Compares]]
    inputs:
      last-good:
        description: >-
          If the job is new or has lost its state: the last commit that has passed, or HEAD to accept
          all present failures
[[- end]]
permissions:
  contents: read
jobs:
  hunt:
    if: github.event_name != 'pull_request'
    timeout-minutes: 105
[[- template "steps" .]]
          budget: 1h
          deadline: 90m # leaves 15 minutes of the timeout for the other steps
[[- if .Compares]]
          baseline: last-good # the last commit whose hunt has passed
          last-good: ${{ inputs.last-good }}
  pull-request:
    if: github.event_name == 'pull_request'
    timeout-minutes: 55
    concurrency: # a new push cancels the search of the previous push
      group: ${{ github.workflow }}-${{ github.ref }}
      cancel-in-progress: true
[[- template "steps" .]]
          budget: 10m # a shorter search rarely has time to confirm a regression
          deadline: 40m
          baseline: pull-request # the commit into which the pull request would be merged
          state-from: hunt # reads what the nightly job has recorded
[[- end]]
[[- define "steps"]]
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
[[- if .Submodules]]
        with:
          submodules: recursive
[[- end]]
[[- with .Build]]
      - name: build the store
        run: [[.]]
[[- end]]
      # A private copy of cartwheel must share its action: see docs/guides/CI.md in its manual.
      - uses: OWNER/cartwheel@main # change this to the location of cartwheel's repository
        with:
          start: cartwheel
          arguments: [[.Arguments]]
          artifact: [[.Name]]
[[- end]]
