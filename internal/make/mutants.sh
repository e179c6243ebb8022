#!/usr/bin/env bash
# Usage: mutants.sh [FLAGS OF CARTWHEEL MUTANTS]
# Tests the seeded bugs in simulation, and then in containers unless CLUSTER is sim.
. internal/make/common.sh

bin/cartwheel mutants --gate --cluster sim "$@"
[ "${CLUSTER:-}" != sim ] || exit 0
if [ "${CLUSTER:-}" != docker ] && ! bin/cartwheel doctor >/dev/null 2>&1; then
	echo "no Docker Engine answers: the mutants were tested in simulation only"
	exit 0
fi
bin/cartwheel mutants --cluster docker "$@"
