# Runs on a host, as root.
#   guard REMOVE_RULES  prints facts about the host, waits for the end of the run, undoes everything
#   enter COMMAND...    runs a command; the guard terminates it before undoing faults
#   receive SIZE        stores the shaper from standard input
#   pids, state, pause, resume, kill, terminate, start, stays SECONDS
#                       act on the store, through the functions store_* in $dir/commands
# Each fault is recorded in $dir before it is injected. If a new guard finds such records, the
# previous guard was killed, and the new one undoes those faults first.
# shellcheck shell=bash
dir=/run/cartwheel log=/var/log/cartwheel-start.log
silence=20 # seconds without a line from the harness, after which the connection counts as lost
PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin
export CARTWHEEL_DIR=$dir
export SHLVL=9 # a top-level bash under sshd would read ~/.bashrc
shopt -s nullglob

die() { echo "$*" >&2 && exit 1; }

fields() { # PID: sets f to the stat fields after the name; 0 is the state, 1 the parent
	local line
	# shellcheck disable=SC2206 # one element for each field
	{ read -r line <"/proc/$1/stat"; } 2>/dev/null && f=(${line##*) })
}

# Records a process with its start time, because the kernel reuses process ids.
note() { fields "$2" && echo "$2 ${f[19]}" >>"$dir/$1"; }

noted() { # FILE STATES: prints the noted processes whose state matches the pattern
	local pid tick
	[ -e "$dir/$1" ] || return 0
	while read -r pid tick; do
		# shellcheck disable=SC2053 # $2 is a pattern
		fields "$pid" && [[ ${f[19]} = "$tick" && ${f[0]} = $2 ]] && echo "$pid"
	done <"$dir/$1"
}

lives() { # PID. Its first thread may be a zombie while others still run.
	fields "$1" && [[ ${f[0]} != [ZX] || ${f[17]} -gt 1 ]]
}

# Sets pids to the processes that the store's find command prints, and their descendants.
find_pids() {
	local found pid child i
	local -A children=() seen=()
	# shellcheck source=/dev/null
	. "$dir/commands" || exit
	found=$(store_find 2>"$dir/said" </dev/null 8<&- 9<&-)
	[ $? -lt 126 ] || die "the command ssh.find did not run: $(<"$dir/said")"
	[[ $found =~ ^[0-9[:space:]]*$ ]] || die "ssh.find must print process ids, not: $found"
	for pid in /proc/[0-9]*; do
		fields "${pid#/proc/}" && children[${f[1]}]+=" ${pid#/proc/}"
	done
	# shellcheck disable=SC2206 # one element for each process
	pids=() found=($found)
	for ((i = 0; i < ${#found[@]}; i++)); do
		pid=$((10#${found[i]}))
		if [ -n "${seen[$pid]}" ] || ! lives "$pid"; then continue; fi
		[[ $pid != [12] && $pid != "$$" && $pid != "$(<"$dir/guard")" ]] ||
			die "ssh.find names init or the SSH connection itself: make it name only the store"
		seen[$pid]=1 pids+=("$pid")
		for child in ${children[$pid]}; do found+=("$child"); done
	done
}

state() {
	local pid task
	find_pids
	[ ${#pids[@]} != 0 ] || { echo dead && return; }
	for pid in "${pids[@]}"; do
		for task in "/proc/$pid/task/"*; do
			fields "${task#/proc/}" || continue
			# State t means traced: the clock patch stops a thread briefly.
			[[ ${f[0]} = [TZX] || ${f[0]} = t && -e $dir/paused ]] || { echo running && return; }
		done
	done
	echo paused
}

await() { # SECONDS STATE [COMMAND...]: repeats the command until the store has that state
	local end=$((SECONDS + $1)) now
	while now=$(state) || exit; [ "$now" != "$2" ]; do
		[ $SECONDS -le $end ] || { echo "the store is still $now after $1 s" >&2 && return 1; }
		"${@:3}"
		sleep 0.02
	done
}

freeze() {
	local pid
	local -A seen=()
	find_pids
	[ ${#pids[@]} != 0 ] || die "the store has no process"
	touch "$dir/paused"
	for pid in "${pids[@]}"; do
		note stopped "$pid" || continue
		seen[$pid]=1 pid=${f[1]}
		# runuser, su and sudo stop themselves when their child stops, so note ancestors too.
		while [[ $pid -gt 1 && -z ${seen[$pid]} ]] && fields "$pid" && [ "${f[0]}" != T ]; do
			note stopped "$pid" || break
			seen[$pid]=1 pid=${f[1]}
		done
	done
	kill -STOP "${pids[@]}" 2>/dev/null
}

# Resumes the store and its wrappers. A wrapper may stop itself late, so this repeats, and the
# notes stay until the end of the run.
thaw() {
	local try stopped
	stopped=$(noted stopped '[Tt]')
	[ ! -e "$dir/paused" ] || stopped=$(noted stopped '*') # SIGSTOP may still be pending
	for ((try = 0; try < 20 && ${#stopped} > 0; try++)); do
		# shellcheck disable=SC2086 # one argument for each process
		kill -CONT $stopped 2>/dev/null
		sleep 0.02
		stopped=$(noted stopped T)
	done
	rm -f "$dir/paused"
}

stop() { store_stop </dev/null >>"$log" 2>&1 8<&- 9<&-; }

has() { declare -F "store_$1" >/dev/null; }

signal() { # SIGNAL, or 0 to only note the processes
	local pid
	find_pids
	for pid in "${pids[@]}"; do note ended "$pid"; done
	[ ${#pids[@]} = 0 ] || kill "-$1" "${pids[@]}" 2>/dev/null
}

crash() { signal KILL; thaw; }

# A store that checks its pid file does not start while its previous process is a zombie.
await_reaped() {
	local try
	for ((try = 0; try < 60; try++)); do
		thaw
		[ -n "$(noted ended Z)" ] || break
		sleep 0.05
	done
	rm -f "$dir/ended"
}

start() { # The command may return, or stay in the foreground as the store.
	local end=$((SECONDS + 30)) job
	find_pids
	if [ ${#pids[@]} = 0 ]; then
		has start || die "the target file has no command ssh.start"
		await_reaped
		! has reset || store_reset </dev/null &>/dev/null 8<&- 9<&-
		(trap - INT QUIT && store_start setsid) </dev/null >>"$log" 2>&1 8<&- 9<&- &
		job=$!
	fi
	until [ ${#pids[@]} != 0 ]; do
		kill -0 "$job" 2>/dev/null || wait "$job" ||
			die "ssh.start exited with status $?: $(tail -n 5 "$log")"
		[ $SECONDS -le $end ] || die "ssh.find prints no process 30 s after ssh.start: see $log"
		sleep 0.02
		find_pids
	done
}

stays() { # SECONDS: waits until a process of the store is that old
	local pid now hertz end=$((SECONDS + $1 + 10)) last_seen=$SECONDS
	hertz=$(getconf CLK_TCK 2>/dev/null) || true
	while [[ $SECONDS -le $end && $SECONDS -le $((last_seen + 2)) ]]; do
		find_pids
		now=$(fields $BASHPID && echo "${f[19]}") # the start of a new process is the current tick
		for pid in "${pids[@]}"; do
			last_seen=$SECONDS
			fields "$pid" && ((now - f[19] >= $1 * ${hertz:-100})) && return
		done
		sleep 0.1
	done
	die "it exits soon after it has started: $(tail -n 3 "$log" 2>/dev/null)"
}

# Starts the store if it is down, and checks that it keeps running.
revive() {
	local why
	# shellcheck source=/dev/null
	. "$dir/commands" || return
	if ! why=$( (start && stays 5) 2>&1); then
		echo "the store is down: $why; start it as root on the host${start_line:+: $start_line};" >&2
		return 1
	fi
	[ "$(state)" = paused ] || return 0
	find_pids
	echo "the store is stopped; as root on the host run: kill -CONT ${pids[*]};" >&2
	return 1
}

undo() { # Every step runs, even if an earlier one fails.
	local status=0 shaper
	rm -f "$dir/open"
	# shellcheck disable=SC2046 # one argument for each process
	kill -TERM $(noted sessions '*') 2>/dev/null
	[ ! -e "$dir/busy" ] || flock -w 15 "$dir/busy" true # wait for running commands
	if [ -e "$dir/rules" ]; then # rules.sh has written to the packet filter
		CARTWHEEL_KEEP_IPV6=1 bash -c "$remove_rules" </dev/null && rm "$dir/rules" || status=1
	fi
	thaw
	[ ! -e "$dir/run" ] || (revive) || status=1
	shaper=$(readlink "$dir/shaper")
	if [ -e "$dir/clock" ]; then # the shaper restores the clock itself, unless it was killed
		(find_pids && IFS=, && "$shaper" clock <<<"{\"roots\":[${pids[*]}]}" >/dev/null) || status=1
	fi
	[ -z "$shaper" ] || { rm -f "$shaper" && rmdir "${shaper%/*}"; }
	rm -f "$dir"/{shaper,clock}
	[ $status != 0 ] || rm -f "$dir"/*
	return $status
}

# On a slow link, heartbeats queue behind the upload of the shaper. No fault is active then.
still_waits() {
	[[ -e $dir/receiving && $SECONDS -lt 600 ]] && return
	echo "the host has heard nothing for $silence s, and has undone all faults" >&2
	return 1
}

guard() {
	local addresses tool
	remove_rules=$1
	for tool in flock setsid; do command -v $tool >/dev/null || die "$tool is missing"; done
	while :; do # retry, since the previous guard removes the directory when it exits
		# shellcheck disable=SC2174 # only the last directory is private
		mkdir -p -m 700 "$dir" && exec 9<"$dir" || exit
		flock -w 2 9 && [ "$dir" -ef /dev/fd/9 ] && break
		[[ ! -e $dir/open && $SECONDS -lt 45 ]] ||
			die "another run, or another node of this one, uses this host"
	done
	echo $$ >"$dir/guard"
	undo || die "the faults of an earlier run could not be undone; to give up on them, remove $dir"
	trap : HUP PIPE
	trap exit TERM INT
	trap 'trap : TERM INT; undo && rmdir "$dir" && echo undone' EXIT
	echo $$ >"$dir/guard"
	touch "$dir/open" "$dir/busy"
	addresses=$({ ip -o -4 address show scope global && ip -o -6 address show; } 2>/dev/null |
		sed 's/.* inet6* \([0-9a-f.:]*\).*/\1/')
	# shellcheck disable=SC2086 # puts the addresses on one line
	echo "$(uname -m) ${connection:-- - - -}" ${addresses:-$(hostname -I 2>/dev/null)}
	while read -rt $silence || { [ $? -gt 128 ] && still_waits; }; do :; done
}

case $1 in
guard) guard "$2" ;;
enter)
	# The guard removes "open" before it reads "sessions".
	{ exec 8<"$dir/busy" && flock -s 8 && note sessions $$; } 2>/dev/null
	[ -e "$dir/open" ] || die "the connection was lost, and the host has undone all faults"
	export PATH CARTWHEEL_SHAPER=$dir/shaper CARTWHEEL_KEEP_IPV6=1
	echo entered
	exec "${@:2}"
	;;
receive)
	touch "$dir/receiving"
	trap 'rm -f "$dir/receiving"' EXIT
	folder=$(mktemp -d /var/tmp/cartwheel.XXXXXX) && ln -s "$folder/shaper" "$dir/shaper" &&
		head -c "$2" >"$folder/shaper" && chmod 700 "$folder/shaper" && "$dir/shaper" --version
	;;
pids) find_pids && echo "${pids[*]}" ;;
state) state ;;
pause) await 10 paused freeze ;;
resume) thaw ;;
kill)
	crash
	! has stop || stop # keeps a service manager from restarting it; its exit status is ignored
	await 20 dead crash
	;;
terminate)
	[ "$(state)" != paused ] || die "it is paused: resume it first"
	find_pids
	[ ${#pids[@]} != 0 ] || exit 0
	if has stop; then
		signal 0
		stop &
	else
		signal TERM
	fi
	await 15 dead 2>/dev/null || await 20 dead crash && wait
	;;
start) start ;;
stays) stays "$2" ;;
esac
