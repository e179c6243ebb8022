#!/usr/bin/env bash
# Usage: make nightly [SEED=n] [TIME=10m]
# Runs the partition suite and a hunt of the reference store, in containers. It also runs one seventh
# of the other suites, of the third-party stores, and of the tests that a commit does not get.
# In simulation, it looks for false alarms of the checkers of third-party stores.
# SEED is the number of the night, by default the days since 1970. TIME is the hunt's budget.
# A failure skips no later step.
. harness/dev/make/common.sh

# One element for each night of a week.
suites=(pause kill packet "clock disk" membership chaos soak)
stores=(etcd nats weaviate "postgres,galera" "redis,redis-cluster" "tarantool,syncthing" "swift,cartwheel")

night=${SEED:-$(($(date +%s) / 86400))}
[[ $night =~ ^[1-9][0-9]{0,8}$ ]] || die "SEED=$night: want a number from 1 to 999999999"
echo "to repeat this night: make nightly SEED=$night"
part=$((night % 7)) status=0

.ci/run night "$night" || status=1

variables=(CLUSTER=docker "SEED=$night" TIME=)
make test-partition "${variables[@]}" || status=1
for suite in ${suites[part]}; do
	make suite NAME="$suite" "${variables[@]}" || status=1
done
make suite NAME=stores STORES="${stores[part]}" "${variables[@]}" || status=1

bin/cartwheel sim --target harness/lab/bench/reference.yaml --workload all --nemesis all --seeds 300 \
	--first "${night}000" --allow-unknown --results "$RESULTS" || status=1

(use_image_flags && go build -o bin/tools/ ./harness/lab/bench/client)
bin/cartwheel images --tag nightly
STORE_TAG=nightly bin/cartwheel hunt --target harness/lab/bench/reference.yaml --budget "${TIME:-10m}" \
	--first "${night}00000" --shrink 0 --results "$RESULTS" --summary "${GITHUB_STEP_SUMMARY:-}"
exit $status
