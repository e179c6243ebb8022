#!/usr/bin/env bash
# Usage: test.sh unit | sim | slow | changed REVISION | exhaustive | race [-race] | golden |
#                fuzz TIME | image-flags ARGUMENTS OF GO TEST
# Chooses the packages of a Make target, and runs "go test" on them.
. harness/dev/make/common.sh

# Property tests try the same cases each time, so that only a change can fail them. 0 draws a new seed.
export RAPID_SEED=${RAPID_SEED:-1}

# Tests say themselves how slow they are, by the names and the marks that CONTRIBUTING.md describes.
slow_tests='_Slow$'
# Tests in virtual time run one event after the other. With one thread for each package they take a
# fifth less CPU time.
one_thread=-cpu=1

# packages_with PATTERN prints the packages with a test file in which a line matches.
packages_with() {
	{ grep -rlE --include='*_test.go' --exclude-dir=testdata --exclude-dir=results "$1" . || true; } |
		sed 's,/[^/]*$,,; s,^\.,cartwheel,' | sort -u
}

# marked WORDS prints the packages that have one of the marks, as in "marked 'sim|slow'".
marked() { packages_with "^//cartwheel:test( [a-z]+)* ($1)( |\$)"; }

# except PACKAGES copies the packages on its input, but not the given ones.
except() { grep -vxF "${1:-none}" || true; }

quick_packages() { go list ./... | except "$(marked 'sim|slow')"; }

# changed_packages REVISION prints the packages with a file that differs from the revision.
changed_packages() {
	local folder
	{ git diff --name-only "$1" -- && git ls-files --others --exclude-standard; } |
		sed -E 's,^,./,; s,/testdata/.*|/[^/]*$,,' | sort -u | while read -r folder; do
		if compgen -G "$folder/*_test.go" >/dev/null; then echo "$folder"; fi
	done
}

# concurrent copies those packages on its input whose code or tests start goroutines.
concurrent() {
	local package
	while read -r package; do
		if grep -qsE '^[[:space:]]+go |\.Go\(' ".${package#cartwheel}"/*.go; then echo "$package"; fi
	done
}

# short FLAG PACKAGE... runs the short tests of packages, with one more flag of "go test". After ten
# silent seconds it says how many packages are done.
short() {
	local flag=$1
	shift
	use_image_flags
	compile "the tests" -test "$@"
	total=$(go list -f '{{if or .TestGoFiles .XTestGoFiles}}x{{end}}' "$@" | wc -w)
	finished=0 printed=$SECONDS
	# The limit is for tests that hang. In .ci/run, a package may get little CPU time for 15 minutes.
	follow show_line show_silence go test -short -vet=off -timeout 25m "$flag" "$@"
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
	packages=$(quick_packages)
	short -skip="$slow_tests" $packages
	;;
sim)
	packages=$(marked sim)
	short $one_thread $packages
	;;
changed)
	packages=$(changed_packages "$2")
	use_image_flags
	if [ -n "$packages" ]; then
		go test -short -vet=off -skip "$slow_tests" $packages
	else
		echo "no package with tests differs from $2"
	fi
	go test -short -vet=off -run '^TestScheduleIsReplayed$' ./harness/launch # whole runs, in simulation
	;;
exhaustive)
	use_image_flags
	packages=$(marked sampled)
	go test -vet=off -timeout 30m $packages
	;;
slow)
	use_image_flags
	if [ -n "${SHORT:-}" ]; then
		status=0
		packages=$(marked slow)
		go test -short -vet=off -timeout 15m $packages || status=$?
		packages=$(packages_with '^func Test.*_Slow\(' | except "$(marked 'sim|slow')")
		go test -short -vet=off -timeout 15m -run "$slow_tests" $one_thread $packages || status=$?
		exit $status
	fi
	# "make test NAME=race" runs all tests of the other packages, except those that need a plain build.
	packages=$(marked norace && packages_with '^//go:build !race')
	go test -vet=off -timeout 45m $packages
	;;
race)
	[ -n "${2:-}" ] || echo "testing without the race detector, which needs a C compiler (gcc)"
	use_image_flags
	if [ -n "${SHORT:-}" ]; then
		packages=$(quick_packages | except "$(marked 'norace|slowrace')" | concurrent)
		flags="-short -timeout 15m -skip $slow_tests"
	else
		packages=$(go list ./... | except "$(marked norace)")
		flags="-timeout 45m" # for tests that hang: on two busy cores one package needs over 15 minutes
	fi
	CGO_ENABLED=${2:+1} go test ${2:-} -vet=off $flags $packages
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
