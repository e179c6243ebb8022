#!/usr/bin/env bash
# Usage: mutants.sh [FLAGS OF CARTWHEEL MUTANTS]
# Tests the seeded bugs in simulation, also from outside, and then in containers unless CLUSTER is sim.
. harness/dev/make/common.sh

# sample prints one bug of --gate that is visible from outside. Each commit gets the next one.
sample() {
	awk -v turn="$(git rev-list --count HEAD)" '
		$1 == "id:" { id = $2; gate = 0 }
		$0 == "gate: yes" { gate = 1 }
		$1 == "outside:" && gate { bugs[count++] = id }
		END { print bugs[turn % count] }
	' harness/lab/mutation/catalogue/*
}

bugs=--gate
[ -z "${SHORT:-}" ] || bugs=$(sample)
bin/cartwheel mutants "$bugs" --cluster sim "$@"
bin/cartwheel mutants "$bugs" --outside "$@"
[ "${CLUSTER:-}" != sim ] || exit 0
if [ "${CLUSTER:-}" != docker ] && ! bin/cartwheel doctor >/dev/null 2>&1; then
	echo "no Docker Engine answers: the mutants were tested in simulation only"
	exit 0
fi
bin/cartwheel mutants --cluster docker "$@"
