#!/bin/sh
# Tests the store in the folder "claims" with the programs of a release, and leaves its files, runs,
# the state of a hunt and a regression test in the folder CLAIMS:
#
#	claims.sh PROGRAMS CLAIMS
#
# CLAIMS/codes.txt has the exit code of each run. One that failed is named after its defect.
# shellcheck disable=SC2086 # $store has several arguments
set -eu
PATH=$(cd "$1" && pwd):$PATH # stored commands then have no directory
cp -r "$(dirname "$0")/claims" "$2"
cd "$2"
store=$(cat arguments.txt)

# test_run NAME FLAG... runs a test. The client has the defect NAME, if it knows one of that name.
test_run() {
	name=$1
	shift
	code=0
	touch "$name"
	cartwheel test $store --seed 7 "$@" || code=$?
	rm "$name"
	mv "$(readlink -f results/latest)" "$name.run"
	echo "$name.run $code" >>codes.txt
}

test_run copies --workload delete --time 2s
test_run listings --workload scan --unusual-keys --time 3s
test_run expiry --workload ttl --time 10s
test_run mixed --workload register+unique --time 2s
test_run keeps-one-copy --workload unique --time 1s
test_run lists-backwards --workload scan --time 2s
test_run never-expires --workload ttl --time 10s
test_run garbles --workload register --time 1s
test_run fields --target ./zones.yaml --workload fields --time 2s
test_run replaces-rows --target ./zones.yaml --workload fields --time 2s
test_run too-few-zones --target ./zones.yaml --zones a,a,a,b --workload unique --time 1s

touch garbles
cartwheel regress --save garbles.run
cartwheel hunt $store --workload register --time 1s --seeds 1 --shrink 0 --known known.yaml \
	--state state.json || [ $? = 2 ] # the garbled copies leave the claim of W unchecked
rm -rf garbles results store.db ./*.run/*.html ./*.run/logs-merged
