#!/usr/bin/env bash
# Usage: bench.sh [--tuned | --etcd] PACKAGE TEST [FLAGS OF GO TEST]
# Runs a benchmark that is written as a test, and prints only its figures and failures.
. harness/dev/make/common.sh

scheduler=
case $1 in
--tuned)
	# With schedtrace, Go's system monitor never sleeps, so messages need not wake it.
	export GODEBUG=schedtrace=2000000000
	# A woken thread must not preempt the sender, which in production is on another machine.
	if command -v chrt >/dev/null; then scheduler="chrt --batch 0"; fi
	shift
	;;
--etcd)
	if ! command -v etcd >/dev/null; then
		need etcd etcd-server
		# The package starts a service, which the benchmark does not use.
		{ systemctl disable --now etcd || service etcd stop || true; } >/dev/null 2>&1
	fi
	shift
	;;
esac
$scheduler go test "$1" -count=1 -v -run "$2\$" "${@:3}" | grep -E '^(figure|FAIL|---|    )'
