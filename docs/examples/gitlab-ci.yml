# The section "workflow" gives a merge request one pipeline. Without it, your jobs without "rules"
# would run in a separate pipeline, and no longer block the merge. A "workflow" of your own must
# allow merge requests and schedules, and your jobs with "rules" or "only" must accept merge
# requests. See https://docs.gitlab.com/ci/yaml/workflow/.
workflow:
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
    - if: $CI_PIPELINE_SOURCE == "push" && $CI_COMMIT_BRANCH && $CI_OPEN_MERGE_REQUESTS
      when: never
    - when: always

.hunt:
  tags: [shell]
  variables:
    # Variables that begin with CARTWHEEL_ set flags. --first gives each pipeline other seeds.
    CARTWHEEL_FIRST: ${CI_PIPELINE_IID}00000
    CARTWHEEL_KEEP_DATA: "0" # to upload the nodes' unmasked data, remove this line and "exclude"
  script:
    # The runner starts a job through su, and its signal for a cancelled job does not reach the
    # script. With setpriv, from util-linux, the hunt ends when its parent does.
    - |
      exec setpriv --pdeathsig TERM \
        cartwheel hunt --target cartwheel.yaml --baseline "$BASELINE" --state results/state.json \
        --folder results --junit results/junit.xml
  artifacts:
    when: always
    paths: [results/]
    exclude: ["results/**/data/*.tar.gz", "results/**/*.pcap"]
    reports: {junit: results/junit.xml}

hunt-nightly:
  extends: .hunt
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule"
  timeout: 2h
  variables: {BASELINE: last-good, CARTWHEEL_BUDGET: 1h, CARTWHEEL_DEADLINE: 105m}
  cache:
    - {key: cartwheel, paths: [results/state.json], when: always}
    # GitLab hides the cache of a protected branch from other branches, so merge requests read a copy.
    - {key: cartwheel-copy, paths: [results/state.json], when: always, policy: push, unprotect: true}

# Start this job if hunt-nightly is new or has lost its state. HEAD accepts all present failures. To
# keep failing for a regression, set the variable to the last commit that has passed.
hunt-set-last-good:
  extends: hunt-nightly
  rules: [{if: $CI_PIPELINE_SOURCE == "schedule", when: manual, allow_failure: true}]
  variables: {CARTWHEEL_LAST_GOOD: HEAD}

hunt-merge-request:
  extends: .hunt
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  interruptible: true
  timeout: 1h
  variables: {CARTWHEEL_BUDGET: 10m, CARTWHEEL_DEADLINE: 45m}
  before_script:
    # The first variable is set only if the pipeline tests the result of the merge.
    - BASELINE=${CI_MERGE_REQUEST_TARGET_BRANCH_SHA:-$CI_MERGE_REQUEST_DIFF_BASE_SHA}
  cache:
    - {key: cartwheel-copy, paths: [results/state.json], policy: pull, unprotect: true}
