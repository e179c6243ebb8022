# Functions for the scripts in this folder, which the Makefile runs from the root of the checkout.
# The scripts must also work on macOS, which has bash 3.2 and the BSD versions of sed, grep and tar.
# shellcheck shell=bash
set -euo pipefail

die() {
	echo "$*" >&2
	exit 1
}

# need PROGRAM PACKAGE installs the Debian package of a missing program if we are root, and
# otherwise fails with the command that installs it.
need() {
	command -v "$1" >/dev/null && return
	if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
		die "$1 is missing: install the package $2, for example with 'sudo apt-get install $2'"
	fi
	echo "installing $2"
	local install="apt-get install -qq -y --no-install-recommends -o DPkg::Lock::Timeout=300 $2"
	$install >/dev/null 2>&1 || { apt-get update -qq && $install >/dev/null; }
}

# use_image_flags makes Go compile with the flags of the programs in images, so that no package is
# compiled twice. The compiler is faster if it collects garbage less often and writes no debug
# information, which the linker would drop.
use_image_flags() {
	GOFLAGS="$(go env GOFLAGS) -trimpath -gcflags=all=-dwarf=false"
	export GOFLAGS GOGC=${GOGC:-400} CGO_ENABLED=0
}

# follow ON_LINE ON_TICK COMMAND... runs a command and returns its exit code. It calls ON_LINE with
# each line of output, and ON_TICK once a second. The ticks travel through the same pipe as the
# output, because "read -t" of bash 3.2 cannot tell a timeout from the end of its input.
follow() {
	local on_line=$1 on_tick=$2 tick=$'\001'
	shift 2
	{
		while sleep 1 >/dev/null && echo "$tick"; do :; done 2>/dev/null &
		status=0
		"$@" || status=$?
		{ kill $! && wait $!; } 2>/dev/null || true
		exit $status
	} | {
		start= # of a line that a tick has interrupted
		while IFS= read -r line || [ -n "$line" ]; do
			case $line in
			*"$tick") start+=${line%"$tick"}; $on_tick ;;
			*) $on_line "$start$line"; start= ;;
			esac
		done
		[ -z "$start" ] || $on_line "$start"
	} || return
}

# compile WHAT [FLAGS OF GO LIST] PACKAGE... compiles what the packages import into Go's build
# cache. It shows a progress bar on a terminal, and a line every ten seconds in a log. It never
# fails: the build that follows reports errors.
compile() {
	local what=$1 stale total count=0 began=$SECONDS next=$((SECONDS + 10)) terminal=
	shift
	# Commands and the test variants of packages ("a [a.test]") are left to that build.
	stale=$(go list -e -deps -f '{{if and .Stale (ne .Name "main")}}{{.ImportPath}}{{end}}' "$@" |
		grep -v ' ') || return 0
	total=$(($(wc -l <<<"$stale")))
	if [ -t 1 ] && [ -z "${NO_COLOR:-}${CI:-}" ]; then terminal=1; fi
	# shellcheck disable=SC2086 # one argument for each package
	follow count_compiled show_compiled compile_verbosely $stale || true
	[ -z "$terminal" ] || printf '\r\033[K'
}

compile_verbosely() { go list -export -v -f '{{""}}' "$@" 2>&1; }

count_compiled() { [ -z "$1" ] || count=$((count < total ? count + 1 : total)); }

show_compiled() {
	local status="$count of $total packages, $((SECONDS - began)) s" cells=$((30 * count / total))
	local full='##############################' empty='..............................'
	if [ -n "$terminal" ]; then
		printf '\r\033[Kcompiling %s %s%s %s' "$what" "${full:0:cells}" "${empty:cells}" "$status"
	elif [ "$SECONDS" -ge "$next" ]; then
		echo "compiling $what: $status"
		next=$((SECONDS + 10))
	fi
}
