#!/usr/bin/env bash
# Usage: make bench NAME=search [STORES=etcd,cartwheel] [MUTANTS=M20,control] [OPTION...]
#        make bench NAME=search TARGET=FILE BUGS=SETTING=CORRECT,BUG,... [OPTION...]
# Options: TIME=10m for each hunt, SEEDS=1 hunts of each bug from SEED=0, and BEFORE=FOLDER of the
# measurement to compare with, by default the last.
#
# Hunts for known bugs with nothing but a store, its version and a budget, and prints a Markdown
# table. A control is a store without the bug. The script fails only if a control is invalid or a
# hunt breaks off: a miss is a measurement.
. harness/dev/make/common.sh

cartwheel=$PWD/bin/cartwheel
mkdir -p "$RESULTS"
before=${BEFORE:-$(find "$RESULTS" -maxdepth 1 -name 'search-*' | sort | tail -n 1)}
folder=$(cd "$RESULTS" && pwd)/search-$(date +%Y%m%d-%H%M%S)
outcomes=$folder/outcomes.tsv # for each hunt of a bug: its row, and 1 if it was found
status=0

wanted() { [ -z "$STORES" ] || [[ ",$STORES," == *",$1,"* ]]; }

# hunt STORE LABEL ANOMALIES FLAGS... prints a row for each seed. The bug counts as found only with
# one of its anomalies, which commas separate. A control has "none".
hunt() {
	wanted "$1" || return 0
	local n first log code result all own
	for ((n = 0; n < ${SEEDS:-1}; n++)); do
		first=$((${SEED:-0} + n * 100000))
		log=$folder/$1-${2// /-}-$first.log
		code=0
		# In a shared folder, a hunt would resume an unfinished hunt that had the same flags.
		"$cartwheel" hunt "${@:4}" --budget "${TIME:-10m}" --first "$first" --fail-fast --shrink 0 \
			--results "${log%.log}" >"$log" 2>&1 || code=$?
		all=$(awk '/^  seed [0-9]+: .*, new$/ { print $3 }' "$log" | sort -u)
		own=$(grep -xE "${3//,/|}" <<<"$all" | xargs) || true
		case $code,$3,$own in
		0,none,*) result=valid ;;
		2,none,*) result=unknown ;;
		1,none,*) result="FALSE ALARM? $(xargs <<<"$all")" status=1 ;;
		[02],*) result=missed ;;
		1,*,) result="missed, after another failure: $(xargs <<<"$all")" ;;
		1,*) result="found: $own" ;;
		*) result="broke off: see $log" status=1 ;;
		esac
		[ "$3" = none ] || printf '%s %s\t%d\n' "$1" "$2" $((code == 1 && ${#own} > 0)) >>"$outcomes"
		echo "| $1 | $2 | $first | $result |" \
			"$(sed -n 's/^  .*, \([0-9][0-9]*\) runs* in \([0-9hms]*\): [0-9]* of the search.*/\2 | \1/p' "$log") |"
	done
}

# conclude prints the total, and the bugs that only the earlier measurement has found.
conclude() {
	awk -F '\t' '{ found += $2 } END { printf "\n%d of %d hunts found their bug.\n", found, NR }' \
		"$outcomes"
	[ ! -f "$before/outcomes.tsv" ] || awk -F '\t' -v before="$before" '
		FILENAME == ARGV[1] { now[$1] += $2; next }
		$2 && ($1 in now) && !now[$1] && !told[$1]++ { print "No longer found since " before ": " $1 }
	' "$outcomes" "$before/outcomes.tsv"
	exit $status
}

mkdir -p "$folder"
touch "$outcomes"
echo "| store | version or bug | seed | result | time | runs |"
echo "| --- | --- | --- | --- | --- | --- |"
if [ -n "${TARGET:-}" ]; then
	if [[ ${BUGS:-} != ?*=?* ]]; then
		echo "TARGET needs BUGS=SETTING=CORRECT,BUG,...: the values of a setting, the control first" >&2
		exit 2
	fi
	IFS=, read -ra values <<<"${BUGS#*=}"
	anomalies=none
	for value in "${values[@]}"; do
		[ -z "$value" ] ||
			hunt "$(basename "$TARGET" .yaml)" "$value" "$anomalies" --target "$TARGET" --set "${BUGS%%=*}=$value"
		anomalies=.+
	done
	conclude
fi
lost='lost-write,lost-element,not-linearizable'
hunt etcd "3.5.2" $lost,stale-replica --target etcd:3.5.2
hunt etcd "3.5.2 on one node" $lost --target etcd:3.5.2 --nodes 1
hunt etcd "control" none --target etcd:3.5.21
hunt etcd "control on one node" none --target etcd:3.5.21 --nodes 1
hunt galera "10.11" G-single,not-linearizable --target galera
hunt nats "2.9.10" $lost --target nats
hunt nats "2.12.1" $lost --target nats:2.12.1
hunt syncthing "1.19" lost-write --target syncthing --set files=key
hunt syncthing "control" none --target syncthing --set files=write
hunt weaviate "1.35.2" lost-write,copy-went-back --target weaviate
if wanted cartwheel; then
	(use_image_flags && go build -o bin/tools/ ./harness/lab/bench/client) # hunts keep their GOGC
	list=harness/lab/bench/search-bugs.txt
	ids=${MUTANTS:-$(awk '/^[^#]/ { print $1 }' $list)}
	for id in ${ids//,/ }; do # a bug that is not in the list counts with any anomaly
		anomalies=$(awk -v id="$id" '$1 == id { print $2 }' $list)
		bin/cartwheel images --tag search --mutant "${id#control}" >/dev/null
		hunt cartwheel "$id" "${anomalies:-.+}" --target harness/lab/bench/reference.yaml
	done
fi
conclude
