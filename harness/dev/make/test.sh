#!/usr/bin/env bash
# Usage: test.sh unit | changed REVISION | sim | slow | defects | race [-race] | golden |
#                fuzz TIME | docker ARGUMENTS OF GO TEST
# Chooses the packages of a Make target, and runs "go test" on them.
. harness/dev/make/common.sh

# Property tests try the same cases each time, so that only a change can fail them. 0 draws a new seed.
export RAPID_SEED=${RAPID_SEED:-1}

# SHORT=1 leaves out the slow tests.
short_flag=${SHORT:+-short}
# The limit is for tests that hang. In .ci/run, a package may get little CPU time for 15 minutes.
hang_limit=30m

# slow_packages prints the packages in which a test file marks all tests as slow.
slow_packages() {
	{ grep -rlx --include='*_test.go' --exclude-dir=testdata --exclude-dir=results '//cartwheel:test slow' . || true; } |
		sed 's,/[^/]*$,,; s,^\.,cartwheel,' | sort
}

# except PACKAGES copies the packages on its input, but not the given ones.
except() { grep -vxF "${1:-none}" || true; }

quick_packages() { go list ./... | except "$(slow_packages)"; }

# simulating_packages prints the slow packages in the parts that make whole runs and hunts.
simulating_packages() {
	slow_packages | grep -E '^cartwheel/(workloads|harness/(cmd|lab|launch|reference|scenario|search|target))' || true
}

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
		if grep -qsE '^[[:space:]]+go |\.Go\(|parallel\.(Each|Map)\(' ".${package#cartwheel}"/*.go; then echo "$package"; fi
	done
}

# run_with_progress PACKAGE... runs the quick tests of packages. After ten silent seconds it says how
# many packages are done.
run_with_progress() {
	compile "the tests" -test "$@"
	total=$(go list -f '{{if or .TestGoFiles .XTestGoFiles}}x{{end}}' "$@" | wc -w)
	finished=0 printed=$SECONDS
	follow show_line show_silence go test -short -vet=off -timeout $hang_limit "$@"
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
	use_image_flags
	packages=$(quick_packages)
	run_with_progress $packages
	;;
changed)
	packages=$(changed_packages "$2")
	use_image_flags
	if [ -n "$packages" ]; then
		go test -short -vet=off $packages
	else
		echo "no package with tests differs from $2"
	fi
	go test -short -vet=off -run '^TestScheduleIsReplayed$' ./harness/launch # whole runs, in simulation
	;;
sim)
	use_image_flags
	# Tests in virtual time run one event after the other. With one thread for each package they take a
	# fifth less CPU time.
	packages=$(simulating_packages)
	go test $short_flag -vet=off -timeout $hang_limit -cpu=1 $packages
	;;
slow)
	use_image_flags
	packages=$(go list ./... | except "$(simulating_packages)")
	# Some of these tests wait for real time, and would leave the cores idle.
	go test $short_flag -vet=off -timeout $hang_limit -p $((2 * $(getconf _NPROCESSORS_ONLN))) $packages
	;;
defects)
	use_image_flags
	go test -vet=off -timeout 2h ./harness/checker/property -all-cases
	;;
race)
	[ -n "${2:-}" ] || echo "testing without the race detector, which needs a C compiler (gcc)"
	use_image_flags
	if [ -n "${SHORT:-}" ]; then packages=$(quick_packages); else packages=$(go list ./...); fi
	# These tests mostly start other programs or repeat whole runs, ten times slower with the detector.
	packages=$(concurrent <<<"$packages" | sed -E '\,/harness/(cmd/|dev/|checker/property$|launch$),d')
	CGO_ENABLED=${2:+1} go test ${2:-} $short_flag -vet=off -timeout 1h $packages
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
docker)
	use_image_flags
	# A test that a signal ends cannot remove its containers.
	trap 'go run ./harness/cmd/cartwheel clean --except-kept; exit 130' HUP INT TERM
	CARTWHEEL_DOCKER=1 go test $short_flag -v -count=1 -vet=off -timeout 2h "${@:2}"
	;;
*) die "test.sh: unknown mode $1" ;;
esac
