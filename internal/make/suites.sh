#!/usr/bin/env bash
# Usage: suites.sh LABEL PARALLEL
# Runs the Ginkgo specs that have a label, at most PARALLEL at a time.
. internal/make/common.sh
label=$1 parallel=$2

# The suites that have such specs, the longest first.
suites=$(grep -c "Label(\"$label\"" ./workloads/*/*_suite_test.go | grep -v ':0$' |
	sort -t: -k2,2nr | sed 's,/[^/]*$,,' | awk '!seen[$0]++')
tags=
[ "${CLUSTER:-}" != k8s ] || tags=-tags=k8s
tools="./workloads/spec/tell ./workloads/spec/prepare"

# shellcheck disable=SC2086 # one argument for each package
{
	echo "$label: building the tests of" ${suites//.\/workloads\//}
	use_image_flags
	compile "the harness" $tools
	go build -ldflags=-s -buildvcs=false -o bin/tools/ $tools
	if [ "${CLUSTER:-docker}" = docker ]; then
		# Images are built meanwhile. The store is compiled first, or both would compile it.
		bin/tools/prepare host &
		compile "the store" ./store/cmd/cartwheeld
		bin/tools/prepare store &
	fi
	compile "the tests" -test $tags $suites
	# TIME has no upper limit, so the timeouts of "go test" and Ginkgo are off. Each spec has its
	# own, which follows from TIME (spec.Limit).
	go test $tags $suites -vet=off -json -p "$parallel" -count=1 -timeout 0 -ginkgo.timeout=0 \
		-ginkgo.fail-on-empty -ginkgo.label-filter="$label" -ginkgo.v -ginkgo.no-color |
		bin/tools/tell || exit
}
