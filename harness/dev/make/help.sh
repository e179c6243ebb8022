#!/usr/bin/env bash
# Usage: help.sh [TARGET...]
# Describes these targets of the Makefile and names the others. Without arguments it describes all.
. harness/dev/make/common.sh

all=$(awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "%-17s %s\n", $1, $2 }' Makefile)
[ $# != 0 ] || echo "$all"
for target; do grep "^$target " <<<"$all"; done
cat <<'END'

Variables: CLUSTER=docker|k8s|sim SEED=7 TIME=30s N=3 R=2 W=2 FOCUS=spec RESULTS=folder
Example:   make test-partition SEED=7 TIME=2m
END
[ $# != 0 ] || exit 0
printf '\nOther targets, which "make help-all" describes:\n'
cut -d' ' -f1 <<<"$all" | grep -vxF "$(printf '%s\n' "$@")" | xargs | fold -sw 96 | sed 's/^/  /'
