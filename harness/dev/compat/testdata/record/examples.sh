#!/bin/sh
# Leaves Go programs that a user of a release may have below the folder EXAMPLES, one in each folder:
# the examples of its manual, and scenarios that it exports from the runs of claims.sh.
#
#	examples.sh PROGRAMS SOURCE CLAIMS EXAMPLES
set -eu
programs=$(cd "$1" && pwd)
mkdir -p "$4/gotest" "$4/scenario"
examples=$(cd "$4" && pwd)

cp "$2"/docs/examples/gotest/*.go "$examples/gotest"
# shellcheck disable=SC2016 # the backquotes are those of Markdown
sed -n '/^```go$/,/^```$/p' "$2/docs/guides/SCENARIOS.md" | sed '1d;/^```$/,$d' >"$examples/scenario/store_test.go"

cd "$3"
for defect in garbles keeps-one-copy lists-backwards never-expires; do
	mkdir "$examples/exported-$defect"
	# The exit code is 2 because the scenario is not tried.
	"$programs/cartwheel" export --scenario --budget 0s "$defect.run" \
		>"$examples/exported-$defect/scenario_test.go" || [ $? = 2 ]
done
