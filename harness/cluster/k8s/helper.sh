# Runs in a helper pod, which sees all processes of its machine. It records in /tmp what it must
# undo. The variables PROCESS and REMOVE_RULES hold scripts.
#   serve        waits for SIGTERM, then undoes everything
#   watch        terminates the helper when standard input is closed
#   enter PID    prints the pid of a helper process that stays in PID's network namespace
#   hold PID     hides the exit of a process from Kubernetes, see package hold
#   release PID  reveals the exit
#   undo         releases and resumes processes, and removes our rules
# shellcheck shell=bash
shopt -s nullglob

release() {
	[ -e "/tmp/held.$1" ] || return 0
	kill -9 "$(<"/tmp/held.$1")"
	rm "/tmp/held.$1"
}

undo() {
	local file pid tick container status=0
	for file in /tmp/held.*; do release "${file#*.}"; done
	for file in /tmp/paused.*; do
		read -r pid tick container <"$file"
		bash -c "$PROCESS" process signal "$pid" "$tick" CONT "$container" || status=1
		[ "$(bash -c "$PROCESS" process state "$pid" "$tick")" != paused ] ||
			{ echo "process $pid is still paused" >&2 && status=1; }
	done
	for file in /tmp/net.*; do
		pid=$(<"$file")
		nsenter -t "$pid" -n bash -c "$REMOVE_RULES" && rm "$file" && kill "$pid" || status=1
	done
	return $status
}

await() { # COMMAND...: repeats it until it succeeds, or the last background job exits
	until "$@"; do
		kill -0 $! 2>/dev/null || { cat "/tmp/said.$$" >&2 && exit 1; }
		sleep 0.01
	done
}

case $1 in
serve)
	trap 'trap "" TERM; undo; exit' TERM
	echo $$ >/tmp/helper
	sleep infinity &
	wait
	;;
watch)
	cat >/dev/null
	kill "$(</tmp/helper)"
	;;
enter)
	exec 3<"/proc/$2/ns/net" || exit
	[ ! /dev/fd/3 -ef /proc/1/ns/net ] || { echo "it uses its machine's network" >&2 && exit 1; }
	file=/tmp/net.$(stat -Lc %i /dev/fd/3)
	if [ ! -e "$file" ]; then
		setsid nsenter --net=/dev/fd/3 sleep infinity &>"/tmp/said.$$" &
		await test /dev/fd/3 -ef /proc/$!/ns/net
		echo $! >"$file"
	fi
	cat "$file"
	;;
hold)
	[ ! -e "/tmp/held.$2" ] || exit 0
	setsid /cartwheel pod hold "$2" &>"/tmp/said.$$" &
	await grep -qs "^holding $2\$" "/tmp/said.$$"
	echo $! >"/tmp/held.$2"
	rm "/tmp/said.$$"
	;;
release) release "$2" ;;
undo) undo ;;
esac
