# Manages a node's disk, ext4 on a loop device, and simulates power loss. It runs in a container
# that may mount, can open no device but loop devices, and has an empty volume at /disk.
#   power.sh attach        makes the disk, and prints its device
#   power.sh clear         deletes all files
#   power.sh flush         writes everything to the disk
#   power.sh cut SINCE     drops what has not been synced. It prints the device's number, whether no
#                          file has changed since that time, whether the device got writes but no
#                          flush, the files and bytes, and two zeros
#   power.sh cut SINCE SEED PERL
#                          first lets tear.pl keep a part of it, and prints its figures, not zeros
#   power.sh recover       waits until the disk is unmounted, replays its journal, and prints the
#                          files, the bytes, and whether the unsynced and the synced canary are there
#   power.sh shutdown DIR  only shuts the file system down, with the safety checks of cut
# shellcheck shell=bash
set -euo pipefail
image=/disk/image mnt=/tmp/mnt canary=.cartwheel-canary
# The canary that must survive is an attribute, which the store cannot see: some stores refuse a
# data directory with a file that they do not know.
attribute=trusted.cartwheel

fail() {
	echo "$*" >&2
	exit 1
}

# backed DEVICE succeeds if the loop device is backed by this container's image. The image has the
# same path in all containers, so the inode is compared.
backed() {
	local fs inode
	read -r fs inode < <(losetup --noheadings --output BACK-MAJ:MIN,BACK-INO "$1") &&
		[ "$fs $inode" = "$(stat -c '%Hd:%Ld %i' $image)" ]
}

# shutdown DIR stops the file system that holds DIR, without writing its journal. The ioctl would
# stop any ext4 or XFS, including the host's. So the directory is opened first, and that descriptor
# must be on this container's loop device.
shutdown() {
	local dir on
	exec {dir}<"$1"
	on=$(stat -L -c %Hd:%Ld "/proc/self/fd/$dir")
	if ! [[ $on == 7:* && -b $device && $on == "$(stat -c %Hr:%Lr "$device")" ]] || ! backed "$device"; then
		fail "refused to shut down $1: it is on device $on, not on this run's loop device $device"
	fi
	# EXT4_IOC_SHUTDOWN with EXT4_GOING_FLAGS_NOLOGFLUSH, from the kernel's uapi/linux/ext4.h
	perl -e 'my $flag = pack "L", 2; ioctl STDIN, 0x8004587D, $flag or die "shut down: $!\n"' <&"$dir"
	exec {dir}<&-
}

# enter mounts the disk until the script ends.
enter() {
	backed "$device" || fail "$device no longer holds this run's disk"
	mount -t ext4 -o noinit_itable "$device" $mnt
	trap 'umount --lazy $mnt' EXIT
}

usage() {
	find $mnt -type f -printf '%s\n' | awk '{ bytes += $1 } END { printf "%d %.0f", NR, bytes }'
}

# requests prints the device's writes and flushes so far (Documentation/block/stat.rst). Kernels
# before 5.5 count no flushes, so each write counts as one.
requests() { awk '{ print $5, (NF < 16 ? $5 : $16) }' "/sys/block/${device##*/}/stat"; }

# mark writes a new synced canary. That also commits the journal, but writes no unsynced data.
mark() {
	cat /proc/sys/kernel/random/uuid >/tmp/token
	setfattr -n $attribute -v "$(</tmp/token)" $mnt
	sync $mnt
}

# tear SEED PERL keeps a part of the unsynced data. The kernel has long written older files. Mostly
# the journal is committed too, as ext4 does every 5 s by default: names and sizes then survive.
tear() {
	find $mnt -type f -cmin -2 -print0 | sort -z | perl -e "$2" "$1" $image "$(uname -m)"
	(($1 % 8 == 0)) || mark
}

attach() {
	local try each
	mkdir -p $mnt
	truncate -s 64G $image # sparse
	mkfs.ext4 -q -b 4096 -m 0 -J size=64 -E lazy_itable_init=1,lazy_journal_init=1 $image
	# A device that "mount -o loop" has set up is detached automatically when its last user closes
	# it, so we never detach one by name. Concurrent runs compete for free devices, so retry.
	for ((try = 1; ; try++)); do
		losetup --find >/dev/null # makes a device if all are taken
		for each in /sys/block/loop*; do
			[ -e "/dev/${each##*/}" ] || mknod "/dev/${each##*/}" b 7 "$(cut -d: -f2 "$each/dev")"
		done
		! mount -t ext4 -o loop,noinit_itable $image $mnt 2>/tmp/error || break
		((try < 20)) || fail "$(</tmp/error)"
	done
	device=$(findmnt --noheadings --output SOURCE $mnt)
	# shellcheck disable=SC2217 # sleep only holds the device open
	sleep infinity <"$device" &>/dev/null & # keeps the device attached while the container runs
	rmdir $mnt/lost+found                   # Docker copies an image's files only into an empty volume
	mark
	umount $mnt
	echo 0 -1 >/tmp/requests
	echo "$device" | tee /tmp/device
}

if [ "$1" = attach ]; then
	attach
	exit
fi
device=$(</tmp/device)
case $1 in
shutdown) shutdown "$2" ;;
clear)
	enter
	find $mnt -mindepth 1 -delete
	echo "$device"
	;;
flush)
	enter
	sync --file-system $mnt
	requests >/tmp/requests
	;;
cut)
	enter
	unwritten=true unflushed=false
	[ -z "$(find $mnt -type f -size +0 -newerct "@$2" -print -quit)" ] || unwritten=false
	read -r writes flushes writesNow flushesNow <<<"$(</tmp/requests) $(requests)"
	# A sync that is under way has also written and not yet flushed, but only a few blocks.
	((writesNow < writes + 5 || flushesNow != flushes)) || unflushed=true
	echo "$(stat -c %d $mnt) $unwritten $unflushed $(usage)"
	if (($# > 2)); then tear "$3" "$4"; else echo 0 0; fi
	cat /tmp/token >$mnt/$canary
	shutdown $mnt
	;;
recover)
	# While any mount is left, a new one would share the file system that was shut down.
	for ((try = 0; try < 200; try++)); do
		[ -e "/sys/fs/ext4/${device##*/}" ] || break
		sleep 0.1
	done
	((try < 200)) || fail "$device is still mounted: does a container of yours mount Docker's folders?"
	enter
	unsynced=false synced=false
	[ ! -s $mnt/$canary ] || unsynced=true
	[ "$(getfattr --absolute-names --only-values -n $attribute $mnt)" != "$(</tmp/token)" ] || synced=true
	rm -f $mnt/$canary
	echo "$(usage) $unsynced $synced"
	;;
*) fail "no command $1" ;;
esac
