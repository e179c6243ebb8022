# Tests a store in containers. docs/guides/CI.md shows a workflow that uses it.
name: cartwheel
description: Test a store in containers under faults, and keep the report
inputs:
  arguments:
    description: flags of "cartwheel test" or "hunt", such as --client ./client.py --nemesis partition,pause
    required: true
  budget:
    description: >-
      search for this long, such as 1h, with all workloads and faults ("cartwheel hunt");
      without a budget, the action runs a single test
    default: ""
  deadline:
    description: with a budget, have the verdict written after this time; keep it below the job's timeout
    default: ""
  baseline:
    description: >-
      with a budget, fail only for a regression against this build: "last-good" for a nightly job,
      "pull-request" for the base of a pull request, or any other value of "hunt --baseline";
      without a baseline, every failure that is not listed as known fails the job
    default: ""
  last-good:
    description: >-
      with "baseline: last-good", in a run that a person starts: the commit that becomes the last good
      one, because the job is new or has lost its state; HEAD accepts all present failures
    default: ""
  state-from:
    description: >-
      the ID of another job, whose state this search reads and does not change; both jobs must have
      the same artifact
    default: ""
  start:
    description: >-
      who starts the nodes: "compose", or "cartwheel", which adds power loss and disk faults and
      uses the compose file unless the arguments have --target or --compose
    default: compose
  compose-file:
    description: the compose file, unless the arguments name a target file or Compose finds it by itself
    default: ""
  service:
    description: the service whose containers are the nodes, if others are no nodes
    default: ""
  setup:
    description: >-
      with "start: compose", services that run once and must have succeeded before the test,
      separated by spaces
    default: ""
  artifact:
    description: >-
      name under which the report and the state of a search are kept; give each store, and each job
      of a matrix, its own name
    default: cartwheel
  upload-data:
    description: >-
      "true" adds the nodes' data directories to the report, and the packets of --capture; secrets in
      them are not masked, and everyone who can read the repository can download them
    default: "false"
  retention-days:
    description: for how many days the report is kept
    default: "14"
runs:
  using: composite
  steps:
    - name: install cartwheel
      shell: bash
      run: |
        # in a container, so that the job keeps its own Go toolchain
        version=$(sed -n 's/^go \([0-9]*\.[0-9]*\).*/\1/p' "$GITHUB_ACTION_PATH/go.mod")
        mkdir -p "$RUNNER_TEMP/cartwheel"
        docker run --rm --user "$(id -u):$(id -g)" --env HOME=/tmp --workdir /src \
          --volume "$GITHUB_ACTION_PATH:/src" --volume "$RUNNER_TEMP/cartwheel:/out" \
          "golang:$version" make install PREFIX=/out
        echo "$RUNNER_TEMP/cartwheel/bin" >>"$GITHUB_PATH"
    - name: start the nodes
      if: inputs.start != 'cartwheel'
      shell: bash
      env:
        COMPOSE_FILE: ${{ inputs.compose-file }}
        COMPOSE_PROJECT_NAME: cartwheel-test
        SETUP: ${{ inputs.setup }}
      run: |
        [ -n "$COMPOSE_FILE" ] || unset COMPOSE_FILE
        # --wait would fail on a container that ends with status 0 (docker/compose#10596).
        # The test itself waits until nodes without a health check serve.
        docker compose up --detach
        read -ra setup <<<"$SETUP"
        for service in "${setup[@]}"; do
          docker compose ps --all --quiet "$service" | xargs docker wait >/dev/null
        done
        ours() {
          docker ps --all --filter "label=com.docker.compose.project=$COMPOSE_PROJECT_NAME" \
            --format '{{.Names}}: {{.Status}}' "$@"
        }
        while [ -n "$(ours --filter status=running --filter health=starting)" ]; do sleep 1; done
        if ours | grep -E ': Exited \([1-9]|\(unhealthy\)'; then
          docker compose logs --tail 20
          exit 1
        fi
        docker compose rm --force # containers that have ended are not nodes
    - uses: actions/cache/restore@v5
      if: inputs.budget != ''
      with:
        path: ${{ runner.temp }}/cartwheel-state-${{ inputs.artifact }}
        key: cartwheel/${{ github.job }}/${{ inputs.artifact }}/${{ github.run_id }}-${{ github.run_attempt }}
        restore-keys: cartwheel/${{ inputs.state-from || github.job }}/${{ inputs.artifact }}/
    - name: test the store
      shell: bash
      env:
        ARGUMENTS: ${{ inputs.arguments }}
        BASELINE: ${{ inputs.baseline }}
        BUDGET: ${{ inputs.budget }}
        DEADLINE: ${{ inputs.deadline }}
        LAST_GOOD: ${{ inputs.last-good }}
        SERVICE: ${{ inputs.service }}
        START: ${{ inputs.start }}
        STATE: ${{ runner.temp }}/cartwheel-state-${{ inputs.artifact }}/state.json
        FILE: ${{ inputs.compose-file }}
        UPLOAD_DATA: ${{ inputs.upload-data }}
      run: |
        # xargs splits as a shell does, and expands nothing
        arguments=()
        while IFS= read -r argument; do
          arguments+=("$argument")
        done < <(xargs printf '%s\n' <<<"$ARGUMENTS")
        nodes=(--attach "cartwheel-test${SERVICE:+/$SERVICE}")
        if [ "$START" = cartwheel ]; then
          nodes=(--compose "${FILE:-.}")
          if [[ " ${arguments[*]}" =~ \ --(target|compose)[\ =] ]]; then nodes=(); fi
          if [ -n "$SERVICE" ]; then nodes+=(--service "$SERVICE"); fi
        fi
        # The report must not link to files that the upload leaves out, so they are not written.
        if [ "$UPLOAD_DATA" != true ]; then
          if [[ " ${arguments[*]}" =~ \ --(capture|keep-data[\ =][0.]*[1-9]) ]]; then
            echo "::error::--capture and --keep-data write files with unmasked secrets, and need upload-data: true"
            exit 254
          fi
          export CARTWHEEL_KEEP_DATA=0
        fi
        if [ -n "$BASELINE" ] && [ -z "$BUDGET" ]; then
          echo "::error::the input baseline needs a budget, such as 10m"
          exit 254
        fi
        if [ "$BASELINE" = pull-request ]; then
          if [ "$GITHUB_EVENT_NAME" != pull_request ] || [ "$(git rev-parse HEAD)" != "$GITHUB_SHA" ]; then
            echo "::error::the baseline pull-request needs the event pull_request, and a checkout without ref"
            exit 254
          fi
          # GitHub checks out a merge whose first parent is the base; the event's base.sha may be
          # older. In a shallow clone, only the commit object itself names its parents.
          BASELINE=$(git cat-file commit HEAD | sed -n '2s/^parent //p')
        fi
        if [ -n "$BASELINE" ]; then arguments=(--baseline "$BASELINE" "${arguments[@]}"); fi
        if [ -n "$LAST_GOOD" ]; then arguments=(--last-good "$LAST_GOOD" "${arguments[@]}"); fi
        if [ "$GITHUB_EVENT_NAME" = schedule ] && [ -n "$BUDGET" ]; then
          if [ -n "$LAST_GOOD" ]; then
            echo "::error::the input last-good is for a run that a person starts, and not for every night"
            exit 254
          fi
          # Without its state, a hunt may miss a failure that an earlier night has found. With
          # last-good, the hunt notices the loss by itself.
          if [ ! -s "$STATE" ] && [ "$BASELINE" != last-good ]; then
            echo "UNKNOWN: the job is new, or GitHub has dropped its state with the failures of earlier nights." \
              "Check that those are fixed, and start the workflow in the Actions tab." | tee -a "$GITHUB_STEP_SUMMARY"
            exit 2
          fi
        fi
        # exec, because a cancellation signals only the step's own process
        if [ -z "$BUDGET" ]; then
          exec cartwheel test "${nodes[@]}" --results results \
            --junit results/junit.xml --summary "$GITHUB_STEP_SUMMARY" "${arguments[@]}"
        else
          # each run of the workflow tries new seeds
          arguments=(--first "${GITHUB_RUN_NUMBER}00000" --budget "$BUDGET" "${arguments[@]}")
          if [ -n "${DEADLINE:-}" ]; then arguments=(--deadline "$DEADLINE" "${arguments[@]}"); fi
          exec cartwheel hunt "${nodes[@]}" --folder results --state "$STATE" \
            --junit results/junit.xml --summary "$GITHUB_STEP_SUMMARY" "${arguments[@]}"
        fi
    # A cache cannot be changed, so each run saves one under a new key, also after a failure.
    - uses: actions/cache/save@v5
      if: always() && inputs.budget != '' && inputs.state-from == ''
      with:
        path: ${{ runner.temp }}/cartwheel-state-${{ inputs.artifact }}
        key: cartwheel/${{ github.job }}/${{ inputs.artifact }}/${{ github.run_id }}-${{ github.run_attempt }}
    - name: stop the nodes
      if: always() && inputs.start != 'cartwheel'
      shell: bash
      env:
        COMPOSE_FILE: ${{ inputs.compose-file }}
        COMPOSE_PROJECT_NAME: cartwheel-test
      run: |
        [ -n "$COMPOSE_FILE" ] || unset COMPOSE_FILE
        docker compose down --volumes
    - uses: actions/upload-artifact@v7
      if: always()
      with:
        name: ${{ inputs.artifact }}
        retention-days: ${{ inputs.retention-days }}
        # The upload would follow the links "latest", and store those runs twice. Other steps of
        # the job may have left data and packets.
        path: |
          results/
          !results/**/latest
          ${{ inputs.upload-data != 'true' && '!results/**/data/*.tar.gz' || '' }}
          ${{ inputs.upload-data != 'true' && '!results/**/*.pcap' || '' }}
