#!/usr/bin/env bash
# Usage: hunts.sh CARTWHEEL REVISION [ROUNDS]
# Compares hunts in Docker with those of a revision, and prints a Markdown table. The two programs
# alternate, and each figure is the median of ROUNDS (default 1). TIME is the budget of the hunts that
# count faults (default 5m). It fails only if a hunt has the wrong verdict.
. harness/dev/make/common.sh
. harness/lab/bench/compare.sh
export LC_ALL=C
revision=$2 rounds=${3:-1}
dir=$RESULTS/hunts-$(date +%Y%m%d-%H%M%S)
store=harness/lab/bench/testdata/quorumstore

mkdir -p "$dir"
build_programs "$1" "$revision" "$dir"
cp $store/cartwheel.yaml "$dir"
(use_image_flags && go build -o "$dir/" ./$store && go build -o "$dir/client" docs/examples/client.go)
cd "$dir"

# hunt PROGRAM NAME EXIT_CODE FLAGS... writes a hunt's output to NAME.log, each line after its second.
hunt() {
	local began=$SECONDS line
	{ "./$1" hunt --target cartwheel.yaml --folder "$2" --shrink 0 "${@:4}" 2>&1 && echo "exit 0" || echo "exit $?"; } |
		while IFS= read -r line; do echo "$((SECONDS - began)) $line"; done >"$2.log"
	tail -n 1 "$2.log" | grep -q " exit $3\$" || die "the hunt in $dir/$2.log did not exit with $3"
}

# count_faults PROGRAM ROUND measures the verified faults an hour of the correct store.
count_faults() {
	hunt "$1" "$1-faults-$2" 0 --budget "${TIME:-5m}" --first "${2}000"
	awk -v program="$1" '
		/ tried .* under .* verified fault/ {
			gsub(/,|\(/, "")
			for (i = 1; i < NF; i++) {
				if ($(i + 1) == "verified") all = $i
				if ($(i + 1) == "long") long = $i
			}
		}
		END {
			print all * 3600 / $1 >>(program ".faults")
			if (long) print long * 3600 / $1 >>(program ".long")
		}' "$1-faults-$2.log"
}

# time_proof PROGRAM ROUND measures how long a hunt takes to prove that a slow store has stopped syncing.
time_proof() {
	hunt "$1" "$1-proof-$2" 1 --budget 10m --first "${2}000" --fail-fast \
		--set start=5s --set sync=false --baseline sync=true
	awk -v program="$1" '
		/ invalid in / && !found { found = $1 }
		END { print $1 - found >>(program ".proof"); print $1 >>(program ".hunt") }' "$1-proof-$2.log"
}

# row TITLE FIGURE
row() {
	echo "$(median <"old.$2") $(median <"new.$2")" |
		awk -v title="$1" '{ printf "| %s | %.0f | %.0f | %.2f |\n", title, $1, $2, $2 / $1 }'
}

for program in old new; do # builds the images
	"./$program" test --target cartwheel.yaml --workload unique --nemesis packet,power --time 10s >"$program.log" 2>&1 ||
		die "the first test has failed, see $dir/$program.log"
done

for ((round = 0; round < rounds; round++)); do
	for measure in count_faults time_proof; do
		$measure old $round
		$measure new $round
	done
done

echo "| benchmark | $revision | now | ratio |"
echo "| --- | --- | --- | --- |"
row 'verified faults an hour' faults
row 'seconds from the first failing run to the proof' proof
row 'seconds of that whole hunt' hunt
printf '\nOf the faults an hour, %.0f are long now. The hunts are in %s.\n' "$(median <new.long)" "$dir"
