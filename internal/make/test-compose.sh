#!/usr/bin/env bash
# Takes a small store from its compose file, and from its source, to verdicts under power loss.
. internal/make/common.sh

cartwheel=$PWD/bin/cartwheel results=$PWD/results
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cp -r internal/cluster/compose/testdata/store/. "$dir"
cd "$dir" || exit
go mod init store 2>/dev/null && CGO_ENABLED=0 go build -o store . || exit
mkdir -p data/b && echo "not for the test" >data/b/log
"$cartwheel" init >/dev/null || exit

# expect STATUS FLAG...
expect() {
	local status=0
	"$cartwheel" test --workload set --nemesis power=all --time 12s --results "$results" "${@:2}" ||
		status=$?
	[ "$status" = "$1" ] || die "${*:2}: exit status $status, want $1"
}
expect 0 --compose compose.yaml --client ./client.py
SYNC=no expect 1 --target cartwheel.yaml
[ "$(cat data/b/log)" = "not for the test" ] || die "a run has changed a bind mount"

for source in "build: ." "binary: ./store" "module: ."; do
	cat >source.yaml <<-END
		name: store
		client: ./client.py
		$source
		command: [store]
		environment: {PORT: 8001, NODES: '{{list "ADDRESS:8001"}}'}
		port: 8001
		data: /data
	END
	expect 0 --target source.yaml
done
