#!/bin/sh
# Builds the files of a release: an archive for each platform, Debian packages, and their
# checksums. The same commit gives the same files.
#   dist.sh FOLDER SYSTEM/MACHINE...
# The native programs must be in bin/.
set -eu
mkdir -p "$1"
dist=$(cd "$1" && pwd)
shift
cd "$(dirname "$0")/../../.."
root=$PWD

# A tag, or else the version that Go gives a commit without one.
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
version=$(git describe --tags --exact-match 2>/dev/null ||
	TZ=UTC git log -1 --abbrev=12 --date=format-local:%Y%m%d%H%M%S --format=v0.0.0-%cd-%h)
VERSION=${version#v}
committed=$(TZ=UTC git log -1 --date=format-local:%Y%m%d%H%M.%S --format=%cd)
export SOURCE_DATE_EPOCH VERSION

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
rm -f "$dist"/*
for platform; do
	system=${platform%/*} MACHINE=${platform#*/}
	name=cartwheel_${VERSION}_${system}_$MACHINE
	echo "$name"
	harness/dev/packaging/tree.sh "$system" "$MACHINE" "$work/$name" amd64 arm64
	TZ=UTC find "$work/$name" -exec touch -h -t "$committed" {} +
	go run ./harness/dev/packaging/archive "$work/$name" "$name" >"$dist/$name.tar.gz"
	if [ "$system" = linux ]; then
		# nfpm is not a tool in go.mod, because it has more dependencies than cartwheel itself.
		(cd "$work/$name" && MACHINE=$MACHINE go run github.com/goreleaser/nfpm/v2/cmd/nfpm@v2.49.1 \
			package --config "$root/harness/dev/packaging/nfpm.yaml" --target "$dist/$name.deb")
	fi
	rm -r "${work:?}/$name"
done
cd "$dist"
sum=sha256sum
command -v $sum >/dev/null || sum="shasum -a 256" # macOS
$sum cartwheel_* >"$work/sums"
mv "$work/sums" SHA256SUMS
