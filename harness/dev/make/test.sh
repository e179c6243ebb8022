#!/usr/bin/env bash
# Usage: test.sh unit | sim | changed REVISION | exhaustive | race [-race] | golden | fuzz TIME |
#                image-flags ARGUMENTS OF GO TEST
# Chooses the packages of a Make target, and runs "go test" on them.
. harness/dev/make/common.sh

# Property tests try the same cases each time, so that only a change can fail them. 0 draws a new seed.
export RAPID_SEED=${RAPID_SEED:-1}

# The built-in workloads, with their Ginkgo suites.
suites=$(go list ./workloads/... | grep -vxE 'cartwheel/workloads(/custom)?')
# Packages whose tests do whole runs and commands, or compile the Kubernetes client.
commands="./harness/cmd/cartwheel ./harness/cluster/k8s/... ./harness/launch/kubernetes/..."
long="./harness/launch ./harness/search/replay ./harness/search/shrink/trial
	./harness/target/client/dynamotest ./workloads/spec/scenario
	./harness/checker/property ./harness/verdict/imported ./harness/dev/compat ./harness/dev/guide $commands"
# Packages for which the race detector is not worth ten times the CPU time: pure ones, which start
# no goroutine, and whole simulated runs, whose parts are tested with it (store/node,
# harness/reference/sim, harness/runner, and "make test NAME=ties").
no_race="./store/version/... ./store/ring/... ./store/quorum ./store/merkle ./store/crdt
	./harness/generator/... ./nemesis/grudge ./nemesis/schedule ./harness/lab/paper
	./harness/lab/ancestor ./harness/lab/strategy $suites ./harness/dev/lint $long"
# Packages whose tests take over a minute with the race detector, which SHORT leaves out.
slow_race="./harness/reference/sim ./harness/target/client/columntest ./harness/reference
	./harness/target/thirdparty ./harness/target/client/apiclient ./store/storage ./harness/search/hunt"
# Packages that "make test" leaves to "make test NAME=race".
slow="$commands ./harness/dev/compat ./harness/target/rules ./store/cmd/..."
# Packages that it leaves to "make test NAME=sim": the simulator, whole runs, and tools that do
# many.
simulated="$suites ./harness/reference/sim/... ./harness/launch ./harness/search/replay ./harness/search/seeds
	./harness/search/shrink/trial ./harness/lab/... ./harness/lab/mutation/... ./harness/search/hunt
	./harness/target/client/columntest ./harness/target/client/dynamotest ./harness/target/thirdparty"

# Tests of hundreds of whole runs. "make test NAME=changed" leaves them out, and -short samples
# them.
exhaustive='Matrix|Mask|SimulatedHunts|RandomFormsOfAnswers'
# Packages that sample tables or random histories with -short. The mode "exhaustive" runs all of their
# tests in full.
sampled="./harness/checker/property ./harness/verdict/imported ./harness/search/hunt
	./harness/target/client/apiclient ./harness/checker/causality ./harness/checker/datatype
	./harness/checker/register"

# changed_packages REVISION prints the packages with a file that differs from the revision.
changed_packages() {
	local folder
	{ git diff --name-only "$1" -- && git ls-files --others --exclude-standard; } |
		sed -E 's,^,./,; s,/testdata/.*|/[^/]*$,,' | sort -u | while read -r folder; do
		if compgen -G "$folder/*_test.go" >/dev/null; then echo "$folder"; fi
	done
}

all_except() {
	local excluded
	excluded=$(go list "$@") || return
	go list ./... | grep -vxF "$excluded"
}

# concurrent prints those of the given packages whose code starts goroutines.
concurrent() {
	local package
	for package; do
		if grep -qE --exclude='*_test.go' '^[[:space:]]+go |\.Go\(' ".${package#cartwheel}"/*.go; then
			echo "$package"
		fi
	done
}

# short runs the short tests of packages. After ten silent seconds it says how many are done.
short() {
	use_image_flags
	compile "the tests" -test "$@"
	total=$(go list -f '{{if or .TestGoFiles .XTestGoFiles}}x{{end}}' "$@" | wc -w)
	finished=0 printed=$SECONDS
	follow show_line show_silence go test -short -vet=off -timeout 15m "$@"
}

show_line() {
	case $1 in
	'?'*'[no test files]') return 0 ;;
	ok* | FAIL?*) finished=$((finished + 1)) ;;
	esac
	printf '%s\n' "$1"
	printed=$SECONDS
}

show_silence() {
	[ $((SECONDS - printed)) -lt 10 ] ||
		show_line "testing: $finished of $((total)) packages done, $SECONDS s"
}

# shellcheck disable=SC2086 # one argument for each package
case $1 in
unit)
	command -v chromium >/dev/null ||
		echo "skipping the tests of pages in a browser: they need the package chromium"
	packages=$(all_except $slow $simulated)
	short $packages
	;;
sim) short $simulated ;;
changed)
	packages=$(changed_packages "$2")
	use_image_flags
	if [ -n "$packages" ]; then
		go test -short -vet=off -skip "$exhaustive" $packages
	else
		echo "no package with tests differs from $2"
	fi
	go test -short -vet=off -run '^TestScheduleIsReplayed$' ./harness/launch # whole runs, in simulation
	;;
exhaustive)
	use_image_flags
	go test -vet=off -timeout 30m $sampled
	;;
race)
	[ -n "${2:-}" ] || echo "testing without the race detector, which needs a C compiler (gcc)"
	if [ -n "${SHORT:-}" ]; then
		limit=15m plain="$slow ./harness/lab/mutation"
		packages=$(all_except $no_race $slow_race $plain)
		packages="-short $(concurrent $packages) ./store/node" # its parts start the goroutines
	else
		# The limit is for tests that hang. On two busy cores the slowest package needs over 15 minutes.
		limit=45m plain=$long packages=$(all_except $no_race)
	fi
	status=0
	use_image_flags
	CGO_ENABLED=${2:+1} go test ${2:-} -vet=off -timeout $limit $packages || status=$?
	go test -vet=off -timeout $limit $plain || status=$?
	if [ -z "${SHORT:-}" ]; then
		# The simulated hunts are not built with the race detector.
		go test -vet=off -run TestSimulatedHunts ./harness/search/hunt || status=$?
	fi
	exit $status
	;;
golden)
	packages=$(grep -rlE --include='*_test.go' 'flag.Bool\("rewrite"|cockroachdb/datadriven"' \
		./store ./harness ./nemesis ./workloads ./internal | sed 's,/[^/]*$,,' | sort -u)
	go test $packages -run 'Script|Golden' -rewrite
	;;
fuzz)
	targets=$(grep -roE --include='*_test.go' '^func Fuzz[A-Za-z0-9_]+' . | sed 's/func //' | sort)
	for target in $targets; do # FILE:NAME
		go test "${target%/*}" -run '^$' -fuzz "^${target##*:}\$" -fuzztime "$2"
	done
	;;
image-flags)
	use_image_flags
	go test "${@:2}"
	;;
*) die "test.sh: unknown mode $1" ;;
esac
