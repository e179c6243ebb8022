# The section "workflow" gives a merge request one pipeline, which also has your jobs without
# "rules". Without that section, GitLab would run those jobs in a separate pipeline for the branch,
# and their failures would no longer block the merge. If your file already has a "workflow", make
# sure that it allows pipelines for merge requests and schedules. Your jobs with "rules" or "only"
# must accept merge requests too. See https://docs.gitlab.com/ci/yaml/workflow/.
workflow:
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
    - if: $CI_PIPELINE_SOURCE == "push" && $CI_COMMIT_BRANCH && $CI_OPEN_MERGE_REQUESTS
      when: never
    - when: always

.hunt:
  tags: [shell]
  variables:
    # Variables that begin with CARTWHEEL_ set flags. --first is the seed of the hunt's first run.
    # Each pipeline gets a different seed, and therefore tries different tests.
    CARTWHEEL_FIRST: ${CI_PIPELINE_IID}00000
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
    reports:
      junit: results/junit.xml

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
