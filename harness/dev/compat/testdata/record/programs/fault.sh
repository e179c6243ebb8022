#!/bin/sh
# A fault script. It fails if its arguments or variables differ from the documented ones, which
# makes the run unknown. It appends each call to the file "calls" beside it.
set -eu
call=$1
shift
[ "$*" = "n1 n2" ] &&
	[ "$CARTWHEEL_FAULT_ADDRESSES" = "127.0.0.1:1 127.0.0.1:2" ] &&
	[ "$CARTWHEEL_ALL_NODES" = "n1=127.0.0.1:1 n2=127.0.0.1:2" ] &&
	[ "${CARTWHEEL_FAULT_CONTAINERS+set}" = set ] &&
	[ -d "$CARTWHEEL_FAULT_STATE" ] || exit 2
echo "$call" >>"$(dirname "$0")/calls"
case $call in
start) : >"$CARTWHEEL_FAULT_STATE/active" ;;
stop) rm -f "$CARTWHEEL_FAULT_STATE/active" ;;
verify) [ -e "$CARTWHEEL_FAULT_STATE/active" ] ;;
*) exit 2 ;;
esac
