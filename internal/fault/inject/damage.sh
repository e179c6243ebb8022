# Damages a store's data directory, or undoes the last damage. It runs in a container that has the
# store's volume, keeps what it needs for the undo in $KEEP, and prints what it has changed.
#   damage.sh rotten|rotting|truncated DIR FILE PART [PATTERN...]
#                         FILE selects a matching file and PART an offset in it, both in millionths
#   damage.sh old DIR     takes a copy of the directory
#   damage.sh empty DIR   deletes everything in it
#   damage.sh mend DIR    restores that copy, or the damaged file if it has not changed since
# The exit status is 3 if the directory still equals its copy.
# shellcheck shell=bash
set -euo pipefail
export LC_ALL=C
keep=${KEEP:-/tmp}/damage
cd "$2"

fail() {
	echo "$1" >&2
	exit "${2:-1}"
}

checksum() { sha256sum | cut -c1-12; }

tree_checksum() { find . -type f -print0 | sort -z | xargs -0r sha256sum | checksum; }

# used FILE prints the file's length without trailing zeros, which fill most of a preallocated log.
used() {
	perl -e 'for ($end = -s STDIN; $end > 0; $end = $from) {
		$from = $end > 65536 ? $end - 65536 : 0;
		sysseek STDIN, $from, 0;
		sysread STDIN, $block, $end - $from;
		next if $block !~ /[^\0]/;
		(scalar reverse $block) =~ /[^\0]/;
		print $from + length($block) - $-[0];
		exit;
	} print 0' <"$1"
}

# choose FILE PATTERN... selects a non-empty file, and sets f to its path and size to its used
# length. Links are not followed. A running store may delete the file at any time, so it is kept
# open and accessed through $open.
open=/proc/self/fd/3
choose() {
	local at=$1 pattern files i match=()
	shift
	for pattern in "${@:-*}"; do
		case $pattern in
		*/*) match+=(-o -path "./$pattern") ;;
		*) match+=(-o -name "$pattern") ;;
		esac
	done
	mapfile -d '' files < <(find . -type f -size +0 \( "${match[@]:1}" \) -print0 | sort -z)
	at=$((${#files[@]} * at / 1000000))
	at=$((at < ${#files[@]} ? at : at - 1))
	for i in "${!files[@]}"; do
		f=${files[(at + i) % ${#files[@]}]}
		{ exec 3<"$f"; } 2>/dev/null || continue
		cat $open >"$keep/before"
		size=$(used "$keep/before")
		((size == 0)) || return 0
	done
	fail "the data directory has no file to damage${*:+ that matches $*}"
}

if [ "$1" = mend ]; then
	if [ -d "$keep/copy" ]; then
		new=$(tree_checksum) old=$(cd "$keep/copy" && tree_checksum)
		[ "$new" != "$old" ] || fail "the data directory has not changed since it was copied" 3
		find . -mindepth 1 -delete
		cp -a "$keep/copy/." .
		[ "$(tree_checksum)" = "$old" ] || fail "the data directory differs from its copy"
		echo "the data directory was replaced by its copy (SHA-256 $new -> $old)"
	elif [ -e "$keep/file" ] && f=$(<"$keep/file") && cmp -s "$f" "$keep/after"; then
		cat "$keep/before" >"$f"
		sync "$f"
		echo "${f#./} was restored"
	fi
	rm -rf "$keep"
	exit
fi

rm -rf "$keep"
mkdir "$keep"
if [ "$1" = old ] || [ "$1" = empty ]; then
	count=$(find . -type f -printf . | wc -c)
	((count > 0)) || fail "the data directory has no files"
fi
case $1 in
old)
	cp -a . "$keep/copy"
	echo "$count files were copied"
	exit
	;;
empty)
	find . -mindepth 1 -delete
	echo "$count files were deleted"
	exit
	;;
esac

choose "$3" "${@:5}"
at=$((size * $4 / 1000000))
if [ "$1" = truncated ]; then
	at=$((size - (at > 0 ? at : 1)))
	truncate -s "$at" $open
	what="was cut from $size to $at bytes"
else
	at=$((at < size ? at : size - 1))
	byte=$(od -An -tu1 -j "$at" -N 1 "$keep/before")
	printf %b "\\x$(printf %02x $((byte ^ 1)))" | dd of=$open bs=1 seek="$at" conv=notrunc status=none
	what="has a flipped bit in byte $at of $size"
fi
sync $open
cat $open >"$keep/after"
# A running store may overwrite the byte at any time.
[ "$1" = rotting ] || ! cmp -s "$keep/before" "$keep/after" || fail "${f#./} is unchanged"
printf %s "$f" >"$keep/file"
echo "${f#./} $what (SHA-256 $(checksum <"$keep/before") -> $(checksum <"$keep/after"))"
