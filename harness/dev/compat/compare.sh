#!/bin/sh
# Compares the behaviour of two builds, and prints every difference. Use it to show that a
# refactoring has changed nothing:
#
#	harness/dev/compat/compare.sh OLD_PROGRAMS NEW_PROGRAMS [SEEDS]
#
# Both folders have cartwheel, cartwheeld and cartwheelctl. The script compares:
#
#   - the history, schedule, test.json and verdict of SEEDS simulated runs (default 200), which take
#     the reference store's workloads and the faults in turn;
#   - the output of "check" and "export" for the stored runs of every release in testdata;
#   - the help of every command;
#   - the files that "init" writes.
#
# It needs no Docker. It exits with 0 if the builds are equal, with 1 if they differ, and with 2 if
# a part of the comparison had nothing to compare.
set -eu
if [ $# -lt 2 ] || [ $# -gt 3 ]; then
	echo "usage: $0 OLD_PROGRAMS NEW_PROGRAMS [SEEDS]" >&2
	exit 2
fi
old=$(cd "$1" && pwd)
new=$(cd "$2" && pwd)
seeds=${3-200}
testdata=$(cd "$(dirname "$0")/testdata" && pwd)

for program in cartwheel cartwheeld cartwheelctl; do
	for folder in "$old" "$new"; do
		if [ ! -x "$folder/$program" ]; then
			echo "$folder has no program $program" >&2
			exit 2
		fi
	done
done

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 2' INT TERM

workloads=$("$old/cartwheel" targets cartwheel | sed -n '/^Workloads/,/^$/s/^  \([a-z][a-z-]*\).*/\1/p')
faults='all partition pause kill packet clock disk membership operator partition,kill none'

# capture FILE COMMAND... writes the output and the exit code of a command to a file.
capture() {
	file=$1
	shift
	mkdir -p "$(dirname "$file")"
	code=0
	"$@" >"$file" 2>&1 </dev/null || code=$?
	echo "exit code $code" >>"$file"
}

# pick N WORD... prints the N-th word, and wraps around.
pick() {
	shift $((1 + $1 % ($# - 1)))
	echo "$1"
}

# Each round through the workloads shifts the faults by one, so that no pair repeats early.
simulate() {
	count=$(echo "$workloads" | wc -l)
	for seed in $(seq "$seeds"); do
		# shellcheck disable=SC2086 # both are lists of words
		workload=$(pick "$seed" $workloads) fault=$(pick $((seed % count + seed / count)) $faults)
		run=out/simulated/$seed-$workload-$fault
		capture "$run/output" cartwheel test --cluster sim --results results --seed "$seed" \
			--workload "$workload" --nemesis "$fault" --time 8s --rate 10
		if [ -f results/latest/verdict.json ]; then
			cp results/latest/history.jsonl results/latest/schedule.json results/latest/test.json "$run"
			grep -v '^  "started": ' results/latest/verdict.json >"$run/verdict.json"
			tail -n 1 "$run/output" >"$run/exit-code"
			rm "$run/output" # its progress lines depend on the wall clock
		fi
		rm -rf results
	done
}

read_stored_runs() {
	for archive in "$testdata"/*/runs.tar.gz "$testdata"/*/claims.tar.gz "$testdata"/*/points.tar.gz \
		"$testdata"/*/programs.tar.gz; do
		folder=stored/${archive#"$testdata"/}
		mkdir -p "$folder"
		tar -xzf "$archive" -C "$folder"
		out=$PWD/out/$folder
		(
			cd "$folder"
			find . -name verdict.json | while read -r verdict; do
				run=$(dirname "$verdict")
				capture "$out/$run/check" cartwheel check "$run"
				if grep -q '^  "verdict": "invalid"' "$verdict"; then
					capture "$out/$run/export-scenario" cartwheel export --scenario --budget 0s "$run"
					capture "$out/$run/export-issue" cartwheel export --issue "$run"
				fi
				case $run in
				*register | *garbles.run) capture "$out/$run/export-edn" cartwheel export --edn "$run" ;;
				esac
			done
		)
	done
}

# print_help COMMAND... keeps the help of a command and of its subcommands.
print_help() (
	page=out/help/$(echo "$*" | tr ' ' -)
	capture "$page" "$@" --help
	if grep -q -e --help-all "$page"; then
		capture "$page.all" "$@" --help-all
	fi
	sed -n '/^Available Commands:/,/^[A-Za-z ]*Flags:/s/^  \([a-z][a-z-]*\)  *[^ ].*/\1/p' "$page" |
		while read -r subcommand; do
			[ "$subcommand" = help ] || print_help "$@" "$subcommand"
		done
)

init_projects() {
	for flag in --client-program=false --client-program=true; do
		projects=out/init/${flag#--}
		mkdir -p "$projects/dockerfile" "$projects/module" "$projects/rust" "$projects/binary"
		cp -r "$testdata/record/projects/compose" "$projects"
		echo 'FROM scratch AS shop' >"$projects/dockerfile/Dockerfile"
		echo 'module shop' >"$projects/module/go.mod"
		printf '[package]\nname = "shop"\n' >"$projects/rust/Cargo.toml"
		for project in "$projects"/*; do
			mkdir "$project/.git" # the workflow goes to the root of the repository
			capture "$project.output" cartwheel init "$flag" "$project"
		done
	done
}

# observe NAME PROGRAMS leaves what a build does in the folder NAME/out.
observe() (
	PATH=$2:$PATH # stored commands then have no directory
	mkdir -p "$work/$1/out"
	cd "$work/$1"
	simulate
	read_stored_runs
	for program in cartwheel cartwheeld cartwheelctl; do
		print_help $program
	done
	init_projects
	grep -rlF "$PWD" out | while read -r file; do
		sed "s|$PWD|.|g" "$file" >relative && mv relative "$file"
	done
)

observe old "$old" &
observe new "$new"
wait $!

cd "$work"
status=0
diff -ru old/out new/out || status=1

# expect WHAT NAME PATTERN counts the old build's files of a name that match a pattern.
expect() {
	found=$(find old/out -type f -name "$2" -exec grep -l -e "$3" {} + | wc -l)
	echo "compared $found $1"
	if [ "$found" -eq 0 ]; then
		status=2
	fi
}
expect "simulated runs" history.jsonl '"invoke"'
expect "checks of stored runs" check '^exit code [012]$'
expect "exported scenarios" export-scenario '^package '
expect "exported issues" export-issue '^exit code 0$'
expect "exported histories" export-edn '^exit code 0$'
expect "help pages" 'cartwheel*' '^Usage:'
expect "target files of init" cartwheel.yaml '^name:'

case $status in
0) echo "EQUAL" ;;
1) echo "DIFFERENT: $(diff -rq old/out new/out | wc -l) files" ;;
2) echo "INCOMPLETE: a part of the comparison had nothing to compare" ;;
esac
exit $status
