#!/bin/bash
# Usage: image.sh NAME
# Makes an image from this machine's python3, some tools and store.py. It needs no registry.
set -e
cd "$(dirname "$0")"
root=$(mktemp -d); trap 'rm -rf "$root"' EXIT
library=$(/usr/bin/python3 -c 'import sysconfig; print(sysconfig.get_path("stdlib"))')
programs=$(echo /usr/bin/python3 /bin/{sh,bash,sleep,cat,ls,rm,tee,true})
# shellcheck disable=SC2086 # one argument for each file
shared=$(ldd $programs "$library"/lib-dynload/*.so | grep -o '/[^ ]* (' | cut -d' ' -f1 | sort -u)
# shellcheck disable=SC2086 # one argument for each file
tar -ch --exclude 'config-*' --exclude test $programs $shared "$library" 2>/dev/null | tar -x -C "$root"
install store.py "$root/bin/store"
mkdir -p "$root"/{tmp,data,app/node_modules,root/.cache}
echo library | tee "$root/app/node_modules/index.js" >"$root/root/.cache/wheel"
chmod 1777 "$root/tmp"; chmod 755 "$root"
tar -c -C "$root" . | docker import -c 'ENV PATH=/bin:/usr/bin' -c 'CMD ["store"]' - "$1" >/dev/null
