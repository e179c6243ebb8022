#!/bin/sh
# Makes small runs on the simulated cluster with the programs of a release, below the folder RUNS:
#
#	runs.sh PROGRAMS RUNS
#
# RUNS/codes.txt has what each command ended with.
set -eu
PATH=$(cd "$1" && pwd):$PATH # stored commands then have no directory
mkdir -p "$2"
cd "$2"

test_run() {
	name=$1
	shift
	code=0
	cartwheel test --cluster sim --results new --seed 7 --rate 10 "$@" >"$name.txt" 2>&1 || code=$?
	mv "$(readlink -f new/latest)" "$name"
	rm -r new "$name.txt"
	echo "$name $code" >>codes.txt
}

test_run cart --workload cart --nemesis partition --time 5s
test_run register --workload register-one --nemesis kill --time 5s
test_run counter --workload counter --nemesis pause,packet --time 3s
test_run unknown --workload cart --nemesis partition --time 100ms
cartwheel export --edn register >register.edn
