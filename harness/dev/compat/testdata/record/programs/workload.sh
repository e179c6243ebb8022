#!/bin/sh
# A workload program of protocol 1. It exits if a request lacks a documented field, which makes the
# run unknown. With the argument "invalid" its checker reports an anomaly.
set -eu

# need exits unless $line contains each argument.
need() {
	for text; do
		case $line in
		*"$text"*) ;;
		*) echo "no $text in $line" >&2 && exit 1 ;;
		esac
	done
}

read -r line
need '"protocol":1' '"promises":"eventual"' '"nodes":' '"concurrency":' '"seed":'
echo '{"protocol":1,"name":"notes","guarantee":"lasting notes","rate":10,"needs":["note","count"],"final":{"f":"count"}}'
n=0
while read -r line; do
	case $line in
	*'"do":"generate"'*)
		need '"process":' '"time":' '"completed":['
		n=$((n + 1))
		case $n in
		2) echo '{"wait":true}' ;;
		3) echo '{"f":"count","key":"a","read_only":true}' ;;
		*) echo '{"f":"note","key":"a","args":{"text":"hello"}}' ;;
		esac
		;;
	*)
		need '"do":"check"' '"history":[' '"index":' '"process":' '"node":"n1"' '"kind":"invoke"' \
			'"kind":"ok"' '"f":"note"' '"args":{"text":"hello"}' '"result":"noted"' '"phase":"final"'
		if [ "${1-}" = invalid ]; then
			index=${line#*'"index":'} index=${index%%[,\}]*}
			echo '{"verdict":"invalid","summary":"a note was lost","anomalies":[{"kind":"lost-note","story":"it is gone","key":"a","ops":['"$index"']}]}'
		else
			echo '{"verdict":"valid","summary":"all notes are there"}'
		fi
		;;
	esac
done
