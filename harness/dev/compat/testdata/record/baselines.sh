#!/bin/sh
# Runs hunts with a baseline with the programs of a release, and leaves their logs and states in the
# folder BASELINES:
#
#	baselines.sh PROGRAMS BASELINES
#
# BASELINES/codes.txt has the exit code of "hunt merge" for each hunt.
# shellcheck disable=SC2086 # $flags and $repaired have several arguments
# shellcheck disable=SC2086 # $flags and $repaired have several arguments
set -eu
PATH=$(cd "$1" && pwd):$PATH # stored commands then have no directory
cp -r "$(dirname "$0")/claims" "$2"
cd "$2"
flags="$(cat arguments.txt) --target ./builds.yaml --workload register --time 1s --workers 1 --shrink 0"

# keep NAME notes the result of a hunt, and removes all but its log.
keep() {
	code=0
	cartwheel hunt merge "$1" || code=$?
	find "$1" -mindepth 1 -maxdepth 1 ! -name 'part-*' -exec rm -r {} +
	echo "$1 $code" >>codes.txt
}

# hunt NAME FLAG... runs or resumes a hunt.
hunt() {
	name=$1
	shift
	cartwheel hunt $flags --folder "$name" --state "$name-state.json" "$@" || [ $? = 1 ]
	keep "$name"
}

hunt regression --seeds 1 --set defect=garbles --baseline defect=none
touch garbles
hunt old-failure --seeds 1 --set defect=garbles --baseline defect=none
rm garbles

repaired="--seeds 6 --set defect=none --baseline defect=garbles"
cartwheel hunt $flags --folder resumed --state resumed-state.json $repaired &
until grep -qs '"round"' resumed/part-0.log; do
	kill -0 $!
	sleep 0.1
done
kill $!
wait $! || true
cp -r resumed interrupted
keep interrupted
hunt resumed $repaired

git init --quiet
git -c user.name=test -c user.email=test@example.com commit --quiet --allow-empty --message first
export CARTWHEEL_LAST_GOOD=HEAD # releases without that flag ignore its variable
hunt last-good --seeds 1 --set defect=none --baseline last-good
git rev-parse HEAD >last-good.txt
rm -rf .git results store.db
