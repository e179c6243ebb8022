#!/bin/sh
# Hunts on real nodes with the programs of a release, and leaves the part files, the states and the
# printed lists of known failures in the folder NIGHTS:
#
#	nights.sh PROGRAMS NIGHTS
#
# NIGHTS/codes.txt has the exit code of "hunt merge" for each hunt.
# shellcheck disable=SC2086 # $store has several arguments
set -eu
PATH=$(cd "$1" && pwd):$PATH # stored commands then have no directory
cp -r "$(dirname "$0")/claims" "$2"
cd "$2"
store="$(cat arguments.txt) --target ./plain.yaml --time 1s"

# hunt NAME PARTS FLAG... runs the listed parts of a hunt that has two.
hunt() {
	name=$1 parts=$2
	shift 2
	for part in $parts; do
		cartwheel hunt --seeds 2 --parts 2 --part "$part" --folder "$name" --workers 1 --shrink 0 \
			--state "$name-state.json" "$@"
	done
	code=0
	cartwheel hunt merge "$name" --summary summary.md || code=$?
	grep -E '^(- failure|  reason|  also):|^ +- ' summary.md >"$name-known.yaml" || rm "$name-known.yaml"
	rm summary.md
	find "$name" -mindepth 1 -maxdepth 1 ! -name 'part-*' -exec rm -r {} +
	echo "$name $code" >>codes.txt
}

hunt valid "0 1" $store --workload register
hunt unfinished 1 $store --workload register
touch garbles
hunt garbled "0 1" $store --workload register
touch replaces-rows
hunt rows 0 $store --target ./zones.yaml --workload fields,register,set
hunt etcd "0 1" --target etcd --set reads=serializable --nemesis partition=isolate \
	--workload register --time 8s --rate 50
rm -rf garbles replaces-rows results store.db
