#!/bin/sh
# A client with custom functions. "note" appends its argument to a file, and "count" reads its length.
set -eu
read -r line
case $line in
*'"workload":"notes"'*'"mode":"plain"'* | *'"mode":"plain"'*'"workload":"notes"'*) ;;
*) echo "unexpected first line: $line" >&2 && exit 1 ;;
esac
: >>notes
echo '{"protocol":1,"can":["get","note","count"]}'
while read -r line; do
	case $line in
	*'"f":"note"'*'"args":{"text":"hello"}'*) echo hello >>notes && echo '{"kind":"ok","result":"noted"}' ;;
	*'"f":"count"'*) echo "{\"kind\":\"ok\",\"result\":$(wc -l <notes)}" ;;
	*'"f":"get"'*) echo '{"kind":"ok"}' ;;
	*) echo "unexpected operation: $line" >&2 && exit 1 ;;
	esac
done
