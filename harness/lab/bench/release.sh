#!/usr/bin/env bash
# Usage: release.sh CARTWHEEL REVISION [ROUNDS [long]]
# Measures the harness against that of a revision, and against itself on ten times the input, and
# prints Markdown tables. The two sides of a row alternate, and each figure is the median of ROUNDS
# (default 3). It fails only if a command does. With "long" it measures long histories instead, also
# against Porcupine. OPS is then the number of operations of a whole run (default 1000000).
. harness/dev/make/common.sh
need /usr/bin/time time
. harness/lab/bench/compare.sh
export LC_ALL=C
revision=$2 rounds=${3:-3}
dir=$(mktemp -d)
store=
trap '[ -z "$store" ] || kill "$store"; rm -rf "$dir"' EXIT

build_programs "$1" "$revision" "$dir"
if [ "${4:-}" = long ]; then
	go build -o "$dir/" ./harness/lab/bench/testdata/{porcupine,memstore}
	go test -c -o "$dir/soak" ./harness/history/batch
fi
cd "$dir"

# history FORMAT OPERATIONS writes a valid history of one key, with five clients at a time. The
# format "keys" is "json" with a new key after every 1,000 operations.
history() {
	awk -v format="$1" -v n="$2" '
	function line(p, kind, f, value) {
		if (format == "json" || format == "keys") {
			if (f == "write") value = ",\"value\":\"" value "\""
			else value = value == "nil" ? "" : ",\"siblings\":[{\"value\":\"" value "\"}]"
			printf "{\"index\":%d,\"time\":%d000,\"process\":%d,\"kind\":\"%s\",", i, i + 1, p, kind
			printf "\"f\":\"%s\",\"key\":\"k%s\"%s}\n", f == "write" ? "put" : "get", key, value
		} else
			printf "{:type :%s, :f :%s, :value %s, :process %d, :time %d000, :index %d}\n",
				kind, f, value, p, i + 1, i
		i++
	}
	BEGIN {
		for (op = 0; op < n; op += 5) {
			if (format == "keys") key = int(op / 1000)
			for (p = 0; p < 5; p++) {
				if (format == "list") { # one read, at the end
					f[p] = "append"; asked[p] = op + p; all = all " " op + p
				} else if ((op + p) % 2) {
					f[p] = "read"; asked[p] = "nil"
				} else if (format == "counter") {
					f[p] = "add"; asked[p] = 1; state++
				} else {
					f[p] = "write"; asked[p] = state = op + p + 1
				}
				got[p] = f[p] == "read" ? state : asked[p]
				line(p, "invoke", f[p], asked[p])
			}
			for (p = 0; p < 5; p++) line(p, "ok", f[p], got[p])
		}
		if (format == "list") { line(0, "invoke", "read", "nil"); line(0, "ok", "read", "[" all "]") }
	}' >"$1.$2"
}

# measure FILE COMMAND... appends the command's user and system time in seconds and its peak memory
# in KiB to a file. Its output goes to the file "log".
measure() {
	local file=$1
	shift
	if [ "$(uname)" != Darwin ]; then
		/usr/bin/time -a -o "$file" -f '%U %S %M' "$@" >log 2>&1
		return
	fi
	/usr/bin/time -l "$@" >log 2>&1 || return
	awk '$2 == "real" && $4 == "user" { cpu = $3 " " $5 }
		/maximum resident set size/ { print cpu, $1 / 1024 }' log >>"$file"
}

operations() { sed -n 's/^operations: \([0-9]*\),.*/\1/p' "$1"; }

# compare TITLE A B prints a row: the CPU time and peak memory of two command lines, and the ratios
# of B's to A's. Memory is that of the largest process.
compare() {
	local round side status figures=
	rm -f ./*.times
	for ((round = 0; round < rounds; round++)); do
		for side in 2 3; do
			rm -rf results
			status=0
			# shellcheck disable=SC2086 # a command line
			measure $side.times ${!side} || status=$?
			if [[ $status = 254 && ${!side} = ./old* ]]; then
				return # the revision lacks this command
			elif [ $status != 0 ]; then
				cat log >&2 && return 1
			fi
			mv log $side.log
		done
	done
	for side in 2 3; do
		figures+=" $(awk '{ print $1 + $2 }' $side.times | median)"
		figures+=" $(awk '{ print $3 / 1024 }' $side.times | median)"
	done
	awk -v title="$1" '{ printf "| %s | %.1f s | %.1f s | %.2f | %.0f MB | %.0f MB | %.2f |\n",
		title, $1, $3, $3 / $1, $2, $4, $4 / $2 }' <<<"$figures"
}

# against TITLE ARGUMENTS compares the two programs.
against() { compare "$1" "./old $2" "./new $2"; }
# tenfold TITLE ARGUMENTS N compares the new program on N and on ten times N, which replace the %.
tenfold() { compare "$1" "./new ${2/\%/$3}" "./new ${2/\%/${3}0}"; }

sim='sim --workers 1 --nemesis partition --rate 15 --workload cart,register --keep-going'
sim+=' --allow-unknown'

if [ "${4:-}" = long ]; then
	for format in json keys; do history $format 1000000; done
	check='check --model register'
	echo "| benchmark | CPU time, baseline | now | ratio | peak memory, baseline | now | ratio |"
	echo "| --- | --- | --- | --- | --- | --- | --- |"
	compare 'check, 1M operations on 1,000 keys, against Porcupine' './porcupine keys.1000000' "./new $check keys.1000000"
	against "the same, against $revision" "$check keys.1000000"
	against "check, 1M operations on one key, against $revision" "$check json.1000000"
	against "sim, 30 seeds, against $revision" "$sim --time 20s --seeds 30"

	ops=${OPS:-1000000}
	mkfifo addresses
	./memstore >addresses &
	store=$!
	read -r nodes <addresses
	test="test --target redis --nodes-at $nodes --workload register --nemesis none --concurrency 30"
	row=$(against "test, COUNTS operations, against $revision" "$test --rate 5000 --time $((ops / 5))ms")
	# A busy machine does not reach the rate, so the row says how much work each side has done.
	echo "${row/COUNTS/$(operations 2.log) and $(operations 3.log)}"

	for workload in register unique cart; do
		soak="./soak -test.run TestSoak/$workload -soak-ops"
		compare "a whole run of $workload, $ops operations against a tenth" "$soak $((ops / 10))" "$soak $ops"
	done
	exit
fi

for format in json edn counter; do history $format 1000000; done
history json 100000
for n in 10000 40000 100000; do history list $n; done

echo "| benchmark | CPU time, $revision | now | ratio | peak memory, $revision | now | ratio |"
echo "| --- | --- | --- | --- | --- | --- | --- |"
against 'sim, 60 seeds' "$sim --time 20s --seeds 60"
against 'hunt, 24 seeds' 'hunt --seeds 24 --workers 1 --allow-unknown'
against 'check, a register, 1M operations, JSON lines' 'check --model register json.1000000'
against 'check, the same in EDN' 'check --model register edn.1000000'
against 'check, a counter, 1M operations, EDN' 'check --model counter counter.1000000'
against 'check, a list, 40,000 appends, EDN' 'check --model list-append list.40000'
echo
echo "| ten times the input | CPU time | tenfold | ratio | peak memory | tenfold | ratio |"
echo "| --- | --- | --- | --- | --- | --- | --- |"
tenfold 'sim, 6 seeds' "$sim --time 20s --seeds %" 6
tenfold 'sim, 4 seeds of 20 virtual seconds' "$sim --seeds 4 --time %s" 20
tenfold 'check, a register, 100,000 operations' 'check --model register json.%' 100000
tenfold 'check, a list, 10,000 appends' 'check --model list-append list.%' 10000
