#!/bin/sh
# Builds a container image that holds only an installation of cartwheel.
#   image.sh NAME
# The native programs must be in bin/.
set -eu
cd "$(dirname "$0")/../../.."
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

arch=$(docker version --format '{{.Server.Arch}}')
harness/dev/packaging/tree.sh linux "$arch" "$work/root/usr" "$arch"
mkdir -m 1777 "$work/root/tmp"
go run ./harness/dev/packaging/archive "$work/root" . >"$work/root.tar.gz"
docker import --change 'ENTRYPOINT ["/usr/bin/cartwheel"]' --change 'WORKDIR /work' - "$1" \
	<"$work/root.tar.gz"
