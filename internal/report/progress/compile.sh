#!/usr/bin/env bash
# Usage: compile.sh WHAT [FLAGS OF GO LIST] PACKAGE...
# Compiles what the packages import into Go's build cache, and shows how far it is: as a bar on a
# terminal, and as a line every ten seconds in a log. It is a script because it runs before anything
# is compiled. It never fails: the build that follows reports errors.
what=$1
shift
# Variants for tests ("a [a.test]") and commands are left to that build.
stale=$(go list -e -deps -f '{{if and .Stale (ne .Name "main")}}{{.ImportPath}}{{end}}' "$@" | grep -v ' ')
test -n "$stale" || exit 0
total=$(($(wc -l <<<"$stale")))
test -t 1 && test -z "${NO_COLOR:-}${CI:-}" && terminal=1
full='##############################' empty='..............................'
# shellcheck disable=SC2086 # one argument for each package
go list -export -v -f '{{""}}' $stale 2>&1 | {
	count=0 next=10
	while IFS= read -r -t 1 line || { test $? -gt 128 && line=; }; do
		test -n "$line" && count=$((count < total ? count + 1 : total))
		status="$count of $total packages, $SECONDS s"
		if [ -n "${terminal:-}" ]; then
			cells=$((30 * count / total))
			printf '\r\033[Kcompiling %s %s%s %s' "$what" "${full:0:cells}" "${empty:cells}" "$status"
		elif [ "$SECONDS" -ge "$next" ]; then
			echo "compiling $what: $status"
			next=$((SECONDS + 10))
		fi
	done
	test -z "${terminal:-}" || printf '\r\033[K'
}
exit 0
