#!/usr/bin/env bash
# Usage: make bench-search [STORES=etcd,nats] [TIME=10m] [SEED=0]
# Hunts for known bugs with nothing but a store, its version and a budget, and prints a Markdown
# table. A control is a store without the bug. The script fails only if a control is invalid or a
# hunt breaks off: a miss is a measurement.
. internal/make/common.sh

# Bugs of the catalogue that need neither special settings nor a membership change.
mutants="D01 D02 D08 M04 M07 M14 M24 M47 M48 M53 M59 M68"
folder=$RESULTS/search-$(date +%Y%m%d-%H%M%S)
status=0

wanted() { [ -z "$STORES" ] || [[ ",$STORES," == *",$1,"* ]]; }

# hunt STORE LABEL FLAGS... prints a row. A label that begins with "control" expects no failure.
hunt() {
	wanted "$1" || return 0
	local log=$folder/$1-${2// /-}.log code=0 result
	bin/cartwheel hunt "${@:3}" --budget "${TIME:-10m}" --first "${SEED:-0}" --fail-fast --shrink 0 \
		--results "$folder" >"$log" 2>&1 || code=$?
	case $code in
	0 | 2) result="nothing in $(sed -n 's/^[A-Z ]*: .*, \([0-9]* runs* in [0-9hms]*\):.*/\1/p' "$log")" ;;
	1)
		result=$(sed -n '/^new: /{s///p;q;}' "$log")
		result+=$(sed -n '/^  seen in .* first seed [0-9]* \(after [0-9hms]*\).*/{s//, \1/p;q;}' "$log")
		case $2 in control*) result="FALSE ALARM? $result" status=1 ;; esac
		;;
	*) result="broke off: see $log" status=1 ;;
	esac
	echo "| $1 | $2 | $result |"
}

mkdir -p "$folder"
echo "| store | version or bug | found |"
echo "| --- | --- | --- |"
hunt etcd "3.5.2" --target etcd:3.5.2
hunt etcd "3.5.2 on one node" --target etcd:3.5.2 --nodes 1
hunt etcd "control" --target etcd:3.5.21
hunt etcd "control on one node" --target etcd:3.5.21 --nodes 1
hunt galera "10.11" --target galera
hunt nats "2.9.10" --target nats
hunt nats "2.12.1" --target nats:2.12.1
hunt syncthing "1.19" --target syncthing --set files=key
hunt syncthing "control" --target syncthing --set files=write
hunt weaviate "1.35.2" --target weaviate
if wanted cartwheel; then
	use_image_flags
	go build -o bin/tools/ ./harness/lab/bench/client
	for id in ${MUTANTS:-$mutants control}; do
		bin/cartwheel images --tag search --mutant "${id#control}" >/dev/null
		hunt cartwheel "$id" --target harness/lab/bench/reference.yaml
	done
fi
exit $status
