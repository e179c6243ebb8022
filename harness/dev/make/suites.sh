#!/usr/bin/env bash
# Usage: suites.sh LABEL PARALLEL
# Runs the Ginkgo specs that have a label, at most PARALLEL at a time.
. harness/dev/make/common.sh
label=$1 parallel=$2

# In alphabetical order, so the cart comes first.
suites=$(grep -l "Label(\"$label\"" workloads/*/*_suite_test.go | sed 's,/[^/]*$,,' | uniq)
# Each suite runs in its own folder.
case ${RESULTS:-/} in /*) ;; *) RESULTS=$PWD/$RESULTS ;; esac

# If this job ends before its first run, the verdict of the previous job must not pass for its own.
page=${RESULTS:-results}/index.html
if grep -qs '<title>cartwheel: runs<' "$page"; then rm -f "$page" "${RESULTS:-results}/job.json"; fi

use_image_flags
if [ "${CLUSTER:-}" = k8s ]; then
	GOFLAGS+=" -tags=k8s"
elif [ "$label" != stores ]; then
	GOFLAGS+=" -tags=nodrivers"
fi
build() { go build -ldflags=-s -buildvcs=false -o bin/tools/ "./workloads/spec/$1"; }

echo "$label: building the tests"
store='' host_builder=''
if [ "${CLUSTER:-docker}" = docker ]; then
	# The host image takes long the first time, so it is built while the rest compiles.
	compile "the Docker client" ./workloads/spec/prepare
	build prepare
	bin/tools/prepare &
	host_builder=$!
	store=./store/cmd/cartwheeld
fi
compile "the store and the harness" $store ./workloads/spec/tell ./workloads/spec/scenario
if [ -n "$store" ]; then
	# If the build of the host image has already failed, every spec would repeat its error.
	kill -0 "$host_builder" 2>/dev/null || wait "$host_builder" ||
		die "the host image could not be built, see the error above; CLUSTER=sim needs no image"
fi
build tell
# shellcheck disable=SC2086 # one argument for each suite
bin/tools/tell "$label" "$parallel" $suites
