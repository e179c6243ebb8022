#!/usr/bin/env bash
# Usage: make bench-search [STORES=etcd,cartwheel] [MUTANTS=M20,control] [TIME=10m] [SEED=0]
# Hunts for known bugs with nothing but a store, its version and a budget, and prints a Markdown
# table. A control is a store without the bug. The script fails only if a control is invalid or a
# hunt breaks off: a miss is a measurement.
. internal/make/common.sh

folder=$RESULTS/search-$(date +%Y%m%d-%H%M%S)
status=0 bugs=0 found=0

wanted() { [ -z "$STORES" ] || [[ ",$STORES," == *",$1,"* ]]; }

# hunt STORE LABEL ANOMALIES FLAGS... prints a row. The bug counts as found only with one of its
# anomalies, which commas separate. A control has "none".
hunt() {
	wanted "$1" || return 0
	local log=$folder/$1-${2// /-}.log code=0 result all own
	bin/cartwheel hunt "${@:4}" --budget "${TIME:-10m}" --first "${SEED:-0}" --fail-fast --shrink 0 \
		--results "$folder" >"$log" 2>&1 || code=$?
	all=$(awk '$1 == "new:" { print $2 }' "$log" | sort -u)
	own=$(grep -xE "${3//,/|}" <<<"$all" | xargs) || true
	case $code,$3,$own in
	0,none,*) result=valid ;;
	2,none,*) result=unknown ;;
	1,none,*) result="FALSE ALARM? $(xargs <<<"$all")" status=1 ;;
	[02],*) result=missed ;;
	1,*,) result="missed, after another failure: $(xargs <<<"$all")" ;;
	1,*) result="found: $own" found=$((found + 1)) ;;
	*) result="broke off: see $log" status=1 ;;
	esac
	[ "$3" = none ] || bugs=$((bugs + 1))
	echo "| $1 | $2 | $result |" \
		"$(sed -n 's/^[A-Z ]*: .* \([0-9][0-9]*\) runs* in \([0-9hms]*\):.*/\2 | \1/p' "$log") |"
}

mkdir -p "$folder"
echo "| store | version or bug | result | time | runs |"
echo "| --- | --- | --- | --- | --- |"
lost=lost-write,lost-element,not-linearizable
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
	use_image_flags
	go build -o bin/tools/ ./harness/lab/bench/client
	list=harness/lab/bench/search-bugs.txt
	ids=${MUTANTS:-$(awk '/^[^#]/ { print $1 }' $list)}
	for id in ${ids//,/ }; do # a bug that is not in the list counts with any anomaly
		anomalies=$(awk -v id="$id" '$1 == id { print $2 }' $list)
		bin/cartwheel images --tag search --mutant "${id#control}" >/dev/null
		hunt cartwheel "$id" "${anomalies:-.+}" --target harness/lab/bench/reference.yaml
	done
fi
printf '\nFound %d of %d bugs.\n' $found $bugs
exit $status
