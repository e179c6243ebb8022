# Lists the writes of a store that a power loss cannot drop. It runs in the store's PID namespace.
#   writes.sh SINCE DEVICE KEYS
# Each entry ends with NUL. "direct FILE" is open for direct writes that are not synchronous.
# "inside FILE" has changed since a time, in seconds, and is on the device with that number.
# "outside FILE" has changed, too, and is not. "keys FILE" is one of these that matches a pattern.
# shellcheck shell=bash
direct=040000 dsync=010000 # O_DIRECT and O_DSYNC, from the kernel's uapi/asm/fcntl.h
[ "$(uname -m)" != aarch64 ] || direct=0200000
grep -rs ^flags: /proc/[0-9]*/fdinfo | while IFS=: read -r info _ flags; do
	fd=${info/fdinfo/fd}
	if ((flags & direct && flags & 3 && !(flags & dsync))) && [ -f "$fd" ]; then
		printf 'direct %s\0' "$(readlink "$fd")"
	fi
done
cd /proc/1/root || exit
mapfile -d '' changed < <(timeout 5 find . \
	\( -path ./proc -o -path ./sys -o -path ./dev -o -path ./usr/share \) -prune -o \
	-type f -size +0 -newerct "@$1" -printf '%D /%P\0' 2>/dev/null)
for side in outside inside; do
	mapfile -d '' files < <(printf '%s\0' "${changed[@]}" |
		sed -z "s/^$2 /inside /; s/^[0-9][0-9]* /outside /" | sed -zn "s/^$side //p" | head -zn 1000)
	((${#files[@]})) || continue
	printf "$side %s\0" "${files[@]}"
	LC_ALL=C timeout 2 grep -lsazZE --line-buffered -e "$3" "${files[@]/#/.}" | sed -z 's/^[.]/keys /'
done
