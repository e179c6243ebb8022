#!/bin/sh
# Makes the file system of an image from Debian's packages, for machines that
# reach a Debian mirror but no image registry.
#   base.sh ARCHITECTURE OUT.tar [PACKAGE...]
# Without packages it builds the host image.
# ARCHITECTURE is the engine's architecture: amd64, arm64, ...
set -eu
case $1 in # Debian has its own names
386) arch=i386 ;;
arm) arch=armhf ;;
ppc64le) arch=ppc64el ;;
*) arch=$1 ;;
esac
out=$2
shift 2

if ! command -v mmdebstrap >/dev/null; then
	if [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; then
		echo "installing mmdebstrap" >&2
		export DEBIAN_FRONTEND=noninteractive
		# On a new machine, automatic upgrades often hold dpkg's lock.
		install_it() {
			apt-get install -qq -y --no-install-recommends -o DPkg::Lock::Timeout=300 \
				mmdebstrap debian-archive-keyring >&2
		}
		install_it || { apt-get update -qq >&2 && install_it; }
	else
		cat >&2 <<-'END'
			mmdebstrap is missing. Do one of these:
			  Debian, Ubuntu:  sudo apt-get install mmdebstrap debian-archive-keyring
			  anywhere:        bring the image debian:bookworm-slim, by 'docker pull' or 'docker load'
		END
		exit 1
	fi
fi

# Remove documentation and locales after the installation. Using dpkg's path-exclude instead would
# make mmdebstrap send every package through a slow filter.
# shellcheck disable=SC2016
hook='cd "$1" && rm -rf usr/share/doc/* usr/share/info/* usr/share/locale/* usr/share/man/*'
variant=essential stage=customize mode=auto
if [ $# = 0 ]; then
	# The host's tools are only unpacked, which more than halves the build time. The hook does
	# what they need from the skipped install scripts: it adds users and links to some programs.
	set -- attr base-files base-passwd bash coreutils dash diffutils e2fsprogs findutils grep gzip \
		hostname iproute2 iptables libc-bin mawk mount perl-base sed tar tcpdump util-linux
	variant=extract stage=extract
	# Unpacking runs no package's scripts, so other users than root need no user namespace for it.
	[ "$(id -u)" = 0 ] || mode=chrootless
	# shellcheck disable=SC2016
	hook=$hook' && ln -s mawk usr/bin/awk &&
		for f in passwd group; do cp usr/share/base-passwd/$f.master etc/$f; done &&
		echo tcpdump:x:100:65534::/:/bin/false >>etc/passwd &&
		for f in iptables ip6tables; do for end in "" -save -restore; do
			ln -s $f-nft$end usr/sbin/$f$end
		done; done'
fi

has_subordinate_ids() {
	command -v newuidmap >/dev/null && grep -qsE "^($(id -un)|$(id -u)):" /etc/subuid
}
if [ $mode = auto ] && [ "$(id -u)" != 0 ] && ! has_subordinate_ids; then
	echo "Without root, mmdebstrap needs the package uidmap, and a line for you in /etc/subuid and /etc/subgid." >&2
fi

# With exec, a signal to this script reaches mmdebstrap, which then removes its temporary files.
exec mmdebstrap --quiet --mode=$mode --variant=$variant --architectures="$arch" \
	--include="$(IFS=,; echo "$*")" \
	--aptopt='APT::Install-Recommends "false"' \
	--$stage-hook="$hook" \
	bookworm "$out"
