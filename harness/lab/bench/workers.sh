#!/usr/bin/env bash
# Usage: bench.sh CARTWHEEL [FLAGS OF A HUNT]
# Runs the same seeds as one part, and as two parts at the same time. Each part is a process with
# one worker. The times include starting and merging.
set -euo pipefail
export LC_ALL=C
TIMEFORMAT=%R
cartwheel=$1
shift
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT

hunt() {
	local parts=$1
	shift
	seq 0 $((parts - 1)) | xargs -P "$parts" -I{} "$cartwheel" hunt "$@" --workers 1 --shrink 0 \
		--part {} --parts "$parts" --folder "$dir/$parts" || return
	"$cartwheel" hunt merge "$dir/$parts" || test $? -le 2 # any verdict will do
}

exec 3>&2
one=$({ time hunt 1 "$@" >&3 2>&3; } 2>&1)
two=$({ time hunt 2 "$@" >&3 2>&3; } 2>&1)
echo "figure hunt_one_worker $one s"
echo "figure hunt_two_workers $two s"
awk -v one="$one" -v two="$two" 'BEGIN { printf "figure hunt_speed_up %.2f 1\n", one / two }'
