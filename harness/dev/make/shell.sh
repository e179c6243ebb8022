#!/usr/bin/env bash
# Usage: shell.sh -c RECIPE
# The shell of the Makefile. If make is stopped, this script ends all processes of the recipe, waits
# for them, and removes the temporary files of Go and of its tests. Make passes SIGTERM only to its
# shell, and the go command neither passes it on nor cleans up.
# shellcheck disable=SC2317 # the trap calls the functions

# descendants prints the processes below this one that Ctrl-C would reach. A program that gives its
# children another process group ends them itself.
descendants() {
	ps -A -o pid= -o ppid= -o pgid= | awk -v self=$$ '
		{ parent[$1] = $2; group[$1] = $3 }
		END {
			for (pid in parent) {
				above = parent[pid]
				while (above != self && above > 1 && above in parent) above = parent[above]
				if (above == self && group[pid] == group[self]) print pid
			}
		}'
}

# is_any_alive PID... ignores processes that have ended, but that nobody has waited for.
is_any_alive() { ps -o stat= -p "$(IFS=, && echo "$*")" | grep -qv Z; }

# shellcheck disable=SC2086 # one argument for each process
finish() {
	trap '' HUP INT TERM
	kill -KILL "$witness"
	wait "$witness"
	local witness_status=$? killed=137 processes

	if [ -z "$status" ]; then
		processes=$(descendants)
		# A second signal would make a run skip its cleanup.
		[ $witness_status != $killed ] || kill -TERM $processes
		while is_any_alive $processes; do sleep 0.2; done
	fi
	rm -rf "$GOTMPDIR"
} 2>/dev/null

# Go keeps a test's result only while the variables that it has read stay the same. So a recipe
# gets the same folder each time, unless that is in use.
temporary=${GOTMPDIR:-${TMPDIR:-/tmp}}
read -r checksum _ < <(cksum <<<"$PWD $*")
export GOTMPDIR=${temporary%/}/make-$checksum
mkdir -m 700 "$GOTMPDIR" 2>/dev/null || GOTMPDIR=$(mktemp -d "$GOTMPDIR.XXXX") || exit

# This process shows whether a signal has reached the whole recipe, or only this script.
sleep 100000000 >/dev/null 2>&1 &
witness=$!

status=
trap finish EXIT
/bin/sh "$@"
status=$?
exit $status
