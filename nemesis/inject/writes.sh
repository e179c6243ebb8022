# Lists the writes of a store that a power loss cannot drop. It runs in the store's PID namespace.
#   writes.sh SINCE DEVICE
# Each entry ends with NUL. "direct FILE" is open for direct writes that are not synchronous.
# "outside FILE" has changed since a time, in seconds, and is not on the device with that number.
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
timeout 5 find . \( -path ./proc -o -path ./sys -o -path ./dev -o -path ./usr/share \) -prune -o \
	-type f -size +0 -newerct "@$1" -printf '%D /%P\0' 2>/dev/null |
	sed -z "/^$2 /d; s/^[0-9]*/outside/" | head -zn 1000
