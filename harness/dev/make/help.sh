#!/usr/bin/env bash
# Usage: help.sh [--names TARGET | --wrong-name TARGET]
# Describes the targets of the Makefile, or the names that one of them takes.
. harness/dev/make/common.sh

# describe PREFIX prints the rules that begin with the prefix, without it, and their "##" comments.
describe() {
	awk -F ':.*## ' -v prefix="$1" '
		$0 ~ "^" prefix "[a-z-]+:.*## " { printf "%-15s%s\n", substr($1, length(prefix) + 1), $2 }
	' Makefile
}

describe_names() {
	case $1 in
	test | suite | bench | mutants) ;;
	*) die "make help takes no NAME, or one of these: test, suite, bench, mutants" ;;
	esac
	echo "make $1 NAME=... takes one of these names:"
	describe "$1/" | sed 's/^/  /'
}

case ${1:-} in
--names) describe_names "$2" ;;
--wrong-name) die "NAME is missing or wrong. $(describe_names "$2")" ;;
*)
	targets=$(describe '')
	# The two commands of the README come first.
	grep '^test-partition ' <<<"$targets"
	grep '^test ' <<<"$targets"
	grep -vE '^test(-partition)? ' <<<"$targets"
	cat <<'END'

Variables: CLUSTER=docker|k8s|sim SEED=7 TIME=30s N=3 R=2 W=2 FOCUS=spec RESULTS=folder
Examples:  make test-partition SEED=7 TIME=2m
           make suite NAME=kill CLUSTER=sim
END
	;;
esac
