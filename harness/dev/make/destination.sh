#!/usr/bin/env bash
# Usage: destination.sh FOLDER
# Fails unless "make install" can write to the folder, so that nobody waits for a build in vain.
. harness/dev/make/common.sh

for folder in "$1"/{bin,lib,share}; do
	if ! mkdir -p "$folder" 2>/dev/null || [ ! -w "$folder" ]; then
		die "cannot write to $folder: choose another PREFIX, or run make with: sudo env \"PATH=\$PATH\" make ..."
	fi
done
