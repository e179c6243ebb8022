#!/usr/bin/env bash
# Usage: make nightly [SEED=n] [TIME=20m]
# Runs the exhaustive tests. Then it runs the partition suite, one other suite, and a hunt of the
# reference store, all in containers.
# SEED also selects the other suite, and TIME is the hunt's budget. A failure skips no later step.
. harness/dev/make/common.sh

suites=(pause kill packet clock disk membership chaos soak)
night=${SEED:-1}
[[ $night =~ ^[1-9][0-9]{0,8}$ ]] || die "SEED=$night: want a number from 1 to 999999999"
status=0

harness/dev/make/test.sh exhaustive || status=1

variables=(CLUSTER=docker "SEED=$night" TIME=)
make test-partition "${variables[@]}" || status=1
make suite NAME="${suites[night % ${#suites[@]}]}" "${variables[@]}" || status=1

(use_image_flags && go build -o bin/tools/ ./harness/lab/bench/client)
bin/cartwheel images --tag nightly
STORE_TAG=nightly bin/cartwheel hunt --target harness/lab/bench/reference.yaml --budget "${TIME:-20m}" \
	--first "${night}00000" --shrink 0 --results "$RESULTS" --summary "${GITHUB_STEP_SUMMARY:-}"
exit $status
