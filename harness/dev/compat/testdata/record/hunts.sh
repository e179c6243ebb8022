#!/bin/sh
# Runs small hunts with the programs of a release, and leaves their checkpoints below the folder HUNTS:
#
#	hunts.sh PROGRAMS HUNTS
#
# HUNTS/codes.txt has the exit code of "hunt merge" for each.
set -eu
PATH=$(cd "$1" && pwd):$PATH # stored commands then have no directory
mkdir -p "$2"
cd "$2"

# hunt NAME PARTS FLAG... runs the listed parts of a hunt that has two.
hunt() {
	name=$1 parts=$2
	shift 2
	for part in $parts; do
		cartwheel hunt --seeds 2 --parts 2 --part "$part" --folder "$name" --workers 1 "$@"
	done
	code=0
	cartwheel hunt merge "$name" || code=$?
	find "$name" -mindepth 1 -maxdepth 1 ! -name 'part-*.json' -exec rm -r {} +
	echo "$name $code" >>codes.txt
}

hunt valid "0 1" --workload cart --nemesis kill --time 5s
hunt unfinished 1 --workload cart --nemesis kill --time 5s
hunt invalid "0 1" --workload register --nemesis partition --time 20s -r 1 -w 1 --shrink 1
