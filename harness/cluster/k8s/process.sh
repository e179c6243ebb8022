# Inspects and signals a store's process. A process is identified by its pid and its start time in
# ticks, because the kernel reuses pids. See proc_pid_stat(5).
#   find CONTAINER                    prints PID TICK of the container's oldest process, if any
#   start PORT COMMAND...             starts a store, waits until it listens, prints PID TICK
#   state PID TICK                    prints running, paused or dead
#   signal PID TICK SIGNAL CONTAINER  signals the process, and all others of a named container
# shellcheck shell=bash

fields() { # DIR: sets f to the stat fields after the name; 0 is the state, 19 the start time
	local line
	# shellcheck disable=SC2206 # one element for each field
	{ read -r line <"$1/stat"; } 2>/dev/null && f=(${line##*) })
}

is() { fields "/proc/$1" && [ "${f[19]}" = "$2" ]; }

# Runtimes put a container's id into its cgroup name, in cgroup v1 and v2. CRI-O does the same for
# the container's monitor, conmon, which is excluded.
members() { grep -lsP "(?<!conmon-)${1:?}" /proc/[0-9]*/cgroup | cut -d/ -f3; }

state() {
	local task state=dead
	is "$1" "$2" && for task in "/proc/$1/task/"*; do
		fields "$task" || continue
		case ${f[0]} in
		Z | X) ;;
		T) state=paused ;;
		t) if [ -e "/tmp/paused.$1" ]; then state=paused; else state=running && break; fi ;; # traced
		*) state=running && break ;;
		esac
	done
	echo $state
}

case $1 in
find)
	for pid in $(members "$2"); do
		fields "/proc/$pid" && [ "${f[0]}" != Z ] && echo "$pid ${f[19]}"
	done | sort -k2,2n -k1,1n | head -n 1
	;;
start)
	setsid setpriv --reuid 65532 --regid 65532 --clear-groups "${@:3}" &>/proc/1/fd/1 &
	printf -v port %04X "$2"
	for _ in {1..100}; do # a slower start is not an error
		fields /proc/$! || { echo "the store ended at once: see its log" >&2 && exit 1; }
		grep -qsE ":$port [0-9A-F:]+ 0A" /proc/net/tcp /proc/net/tcp6 && break
		sleep 0.05
	done
	echo "$! ${f[19]}"
	;;
state) state "$2" "$3" ;;
signal)
	is "$2" "$3" || exit 0
	[ "$4" != STOP ] || echo "$2 $3 $5" >"/tmp/paused.$2"
	kill "-$4" "$2" || ! is "$2" "$3" || exit
	# shellcheck disable=SC2046 # one argument for each process
	[ -z "$5" ] || kill "-$4" $(members "$5") 2>/dev/null # some may have ended
	[ "$4" = STOP ] || rm -f "/tmp/paused.$2"
	;;
esac
