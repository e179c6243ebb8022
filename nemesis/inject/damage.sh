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

# The next functions skip the holes of sparse files, which may be gigabytes long. blocks(FILE, CODE)
# calls CODE with the offset and the contents of each block that is not all zeros, so the result does
# not depend on which zeros a file system has stored. On Linux, SEEK_DATA is 3, and ENXIO is 6.
# shellcheck disable=SC2016
blocks='sub blocks {
	my ($name, $visit) = @_;
	open my $file, "<", $name or die "$name: $!\n";
	for (my $at = 0; ; $at += 65536) {
		my $data = sysseek $file, $at, 3;
		last if !$data && $! == 6;
		$at = $data - $data % 65536 if $data;
		sysseek $file, $at, 0;
		last if !(sysread($file, my $block, 65536) // die "$name: $!\n");
		$visit->($at, $block) if $block =~ /[^\0]/;
	}
}'

# contents prints the lengths and the blocks of the files whose names it reads, each ended by a zero.
contents() {
	perl -0 -e "$blocks"'
	while (my $name = <STDIN>) {
		chomp $name;
		print -s $name || 0, "\0";
		blocks $name, sub { print "$_[0]\0$_[1]" };
	}'
}

checksum() { printf '%s\0' "$1" | contents | sha256sum | cut -c1-12; }

list_files() { find . -type f -print0 | sort -z; }

tree_checksum() { { list_files && list_files | contents; } | sha256sum | cut -c1-12; }

# used FILE prints the file's length without trailing zeros, which fill most of a preallocated log.
used() {
	perl -e "$blocks"'
	blocks $ARGV[0], sub { ($from, $last) = @_ };
	print((scalar reverse $last) =~ /[^\0]/ ? $from + length($last) - $-[0] : 0)' "$1"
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
		cp -f $open "$keep/before"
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
	elif [ -e "$keep/file" ] && f=$(<"$keep/file") && [ -e "$f" ] && [ "$(checksum "$f")" = "$(<"$keep/after")" ]; then
		cp "$keep/before" "$f"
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
before=$(checksum "$keep/before") after=$(checksum $open)
# A running store may overwrite the byte at any time.
[ "$1" = rotting ] || [ "$before" != "$after" ] || fail "${f#./} is unchanged"
printf %s "$f" >"$keep/file"
printf %s "$after" >"$keep/after"
echo "${f#./} $what (SHA-256 $before -> $after)"
