# Runs on a host, as root.
#   guard REMOVE_RULES  prints facts about the host, waits for the end of the run, undoes everything
#   enter COMMAND...    runs a command that the guard ends before it undoes anything
#   receive SIZE        stores the shaper from standard input
#   pids, state, pause, resume, kill, terminate, start   act on the store, by the functions
#                       store_find, store_stop and store_start in $dir/commands
# What has to be undone is noted in $dir before it is done. A guard that finds such notes, because
# its predecessor was killed, undoes that first.
dir=/run/cartwheel log=/var/log/cartwheel-start.log
silence=20 # seconds without a line from the harness, after which the connection counts as lost
PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin
export SHLVL=9 # under sshd, a bash at the first level would read ~/.bashrc
shopt -s nullglob

die() { echo "$*" >&2 && exit 1; }

fields() { # PID: sets f to what follows the name in its stat; 0 is the state, 1 the parent
	local line
	{ read -r line <"/proc/$1/stat"; } 2>/dev/null && f=(${line##*) })
}

# A process is noted with the tick at which it began, since its number may be used again.
note() { fields "$2" && echo "$2 ${f[19]}" >>"$dir/$1"; }

signal_noted() { # FILE SIGNAL
	local pid tick
	[ -e "$dir/$1" ] || return 0
	while read -r pid tick; do
		fields "$pid" && [ "${f[19]}" = "$tick" ] && kill "-$2" "$pid" 2>/dev/null
	done <"$dir/$1"
	rm -f "$dir/$1"
}

lives() { # PID. Its first thread may be a zombie while others still run.
	fields "$1" && [[ ${f[0]} != [ZX] || ${f[17]} -gt 1 ]]
}

# Sets pids to the store's processes: those that its find command prints, and all below them.
find_pids() {
	local found pid child i
	local -A children=() seen=()
	. "$dir/commands" || exit
	found=$(store_find 2>"$dir/said" </dev/null 8<&- 9<&-)
	[ $? -lt 126 ] || die "the command ssh.find did not run: $(<"$dir/said")"
	[[ $found =~ ^[0-9[:space:]]*$ ]] || die "ssh.find must print process ids, not: $found"
	for pid in /proc/[0-9]*; do
		fields "${pid#/proc/}" && children[${f[1]}]+=" ${pid#/proc/}"
	done
	pids=() found=($found)
	for ((i = 0; i < ${#found[@]}; i++)); do
		pid=$((10#${found[i]}))
		[ -z "${seen[$pid]}" ] && lives "$pid" || continue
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
			# t: the clock's patch holds it for a moment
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
	find_pids
	[ ${#pids[@]} != 0 ] || die "the store has no process"
	for pid in "${pids[@]}"; do note paused "$pid"; done
	kill -STOP "${pids[@]}" 2>/dev/null
}

stop() { store_stop </dev/null >>"$log" 2>&1 8<&- 9<&-; }

has() { declare -F "store_$1" >/dev/null; }

crash() {
	find_pids
	touch "$dir/killed"
	[ ${#pids[@]} = 0 ] || kill -KILL "${pids[@]}" 2>/dev/null
	rm -f "$dir/paused"
}

start() { # The command may return, or stay in the foreground as the store.
	local end=$((SECONDS + 30)) job
	find_pids
	if [ ${#pids[@]} = 0 ]; then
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
	rm -f "$dir/killed"
}

undo() { # Each step is tried, whatever became of the others.
	local status=0 shaper
	rm -f "$dir/open"
	signal_noted sessions TERM
	[ ! -e "$dir/busy" ] || flock -w 15 "$dir/busy" true # commands that were under way
	[ ! -e "$dir/rules" ] || (eval "$remove_rules") </dev/null || status=1
	signal_noted paused CONT
	[ ! -e "$dir/killed" ] || (start) || status=1
	shaper=$(readlink "$dir/shaper")
	if [ -e "$dir/clock" ]; then # it has corrected the clock by itself, unless it was killed
		(find_pids && IFS=, && "$shaper" clock <<<"{\"roots\":[${pids[*]}]}" >/dev/null) || status=1
	fi
	[ -z "$shaper" ] || { rm -f "$shaper" && rmdir "${shaper%/*}"; }
	rm -f "$dir"/{shaper,clock,rules}
	[ $status != 0 ] || rm -f "$dir"/*
	return $status
}

# On a slow link the harness's lines wait behind the shaper's bytes. No fault is active then.
still_waits() {
	[[ -e $dir/receiving && $SECONDS -lt 600 ]] && return
	echo "the host has heard nothing for $silence s, and has undone all faults" >&2
	return 1
}

guard() {
	local addresses tool
	remove_rules=$1
	for tool in flock setsid; do command -v $tool >/dev/null || die "$tool is missing"; done
	while :; do # a predecessor that is undoing its faults will remove the folder
		mkdir -p -m 700 "$dir" && exec 9<"$dir" || exit
		flock -w 2 9 && [ "$dir" -ef /dev/fd/9 ] && break
		[[ ! -e $dir/open && $SECONDS -lt 45 ]] ||
			die "another run, or another node of this one, uses this host"
	done
	echo $$ >"$dir/guard"
	undo || die "the faults of an earlier run could not be undone: see $dir"
	trap : HUP PIPE
	trap exit TERM INT
	trap 'trap : TERM INT; undo && rmdir "$dir" && echo undone' EXIT
	echo $$ >"$dir/guard"
	touch "$dir/open" "$dir/busy"
	addresses=$(ip -o -4 address show scope global 2>/dev/null | sed 's/.* inet \([0-9.]*\).*/\1/')
	echo "$(uname -m) ${connection:-- - - -}" ${addresses:-$(hostname -I 2>/dev/null)}
	while read -rt $silence || { [ $? -gt 128 ] && still_waits; }; do :; done
}

case $1 in
guard) guard "$2" ;;
enter)
	# The guard removes "open" before it reads "sessions".
	{ exec 8<"$dir/busy" && flock -s 8 && note sessions $$; } 2>/dev/null
	[ -e "$dir/open" ] || die "the connection was lost, and the host has undone all faults"
	export PATH CARTWHEEL_DIR=$dir CARTWHEEL_SHAPER=$dir/shaper CARTWHEEL_KEEP_IPV6=1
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
resume) signal_noted paused CONT ;;
kill)
	crash
	! has stop || stop # so that a service manager does not restart it; only the state counts
	await 20 dead crash
	;;
terminate)
	[ "$(state)" != paused ] || die "it is paused: resume it first"
	find_pids
	[ ${#pids[@]} != 0 ] || exit 0
	touch "$dir/killed"
	if has stop; then stop & else kill -TERM "${pids[@]}" 2>/dev/null; fi
	await 15 dead 2>/dev/null || await 20 dead crash && wait
	;;
start) start ;;
esac
