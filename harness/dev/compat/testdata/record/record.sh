#!/bin/sh
# Adds the newest release to what the tests of harness/dev/compat compare with:
#
#	harness/dev/compat/testdata/record/record.sh COMMIT [disks]
#
# With "disks" it also records disks on which hunts begin. That changes what their seeds draw.
# It builds the release from its commit, so it needs the git history, Docker and some minutes.
# The tests need none of these. To record an earlier release again, use the version of this script
# that recorded it.
set -eu
commit=$(git rev-parse --short=7 "$1")
here=$(cd "$(dirname "$0")" && pwd)
cd "$here/../../../../.."
release=$here/../$commit
work=$(mktemp -d)
tests='Commands|Make|Metrics|HTTP' # the tests that record their own data
trap 'git worktree remove --force "$work/source"; rm -rf "$work"' EXIT

git worktree add --quiet --detach "$work/source" "$commit"
mkdir -p "$release" "$work/programs" "$work/data"
(cd "$work/source" && CGO_ENABLED=0 go build -trimpath -buildvcs=false -o "$work/programs/" ./store/cmd/... ./harness/cmd/...)
cp "$work/source/Makefile" "$work/programs"
PATH=$work/programs:$PATH

# Hard links, which backups have, become files; the same data give the same archive.
pack() {
	(cd "$1" && tar --hard-dereference --sort=name --owner=0 --group=0 --mtime=@0 -cf - -- *) | gzip -9n >"$2"
}

(cd "$work/source" && go run "$here/services.go" "$release/services.binpb")
(cd "$work/source" && go run "$here/data.go" "$work/programs/cartwheeld" "$work/data")
pack "$work/data" "$release/data.tar.gz"
if [ "${2-}" = disks ]; then
	disks=$PWD/$(dirname "$(git ls-files 'harness/*/releases/*.zip' | head -n 1)")
	(cd "$work/source" && go run "$here/disks.go" "$disks/$commit.zip")
fi

cp -r "$here/target" "$work/target"
# shellcheck disable=SC2046 # the file has several arguments
(cd "$work/target" && cartwheel $(cat arguments.txt) --target ./store.yaml)
pack "$here/target" "$release/target.tar.gz"

cp -r "$here/programs" "$work/own"
# shellcheck disable=SC2046 # the file has several arguments
(cd "$work/own" && cartwheel $(cat arguments.txt) &&
	mv "$(readlink -f results/latest)" run && rm -rf results calls notes run/*.html)
pack "$work/own" "$release/programs.tar.gz"
"$here/hunts.sh" "$work/programs" "$work/hunts"
pack "$work/hunts" "$release/hunts.tar.gz"

"$here/projects.sh" "$work/programs" "$work/projects"
pack "$work/projects" "$release/projects.tar.gz"
(cd "$work/source" && cartwheel test --target etcd --seed 7 --time 8s \
	--rate 20 --nemesis crash=call+function+start,stall --fault-time 300ms --gap-time 700ms \
	--results "$work/points")
rm -r "$work"/points/latest/*.html "$work/points/latest/logs-merged"
pack "$work/points/latest" "$release/points.tar.gz"

"$here/claims.sh" "$work/programs" "$work/claims"
pack "$work/claims" "$release/claims.tar.gz"
"$here/examples.sh" "$work/programs" "$work/source" "$work/claims" "$work/examples"
pack "$work/examples" "$release/examples.tar.gz"

"$here/nights.sh" "$work/programs" "$work/nights"
pack "$work/nights" "$release/nights.tar.gz"
"$here/baselines.sh" "$work/programs" "$work/baselines"
pack "$work/baselines" "$release/baselines.tar.gz"
"$here/runs.sh" "$work/programs" "$work/runs"
pack "$work/runs" "$release/runs.tar.gz"

# Only the last release keeps the snapshots of its interfaces.
for file in commands.txt make.txt metrics.txt http.txt services.binpb examples.tar.gz; do
	find "$here/.." -mindepth 2 -maxdepth 2 -name $file ! -path "*/$commit/$file" ! -path "*/../record/$file" -delete
done
go test ./harness/dev/compat -vet=off -count=1 -run "$tests" -record "$commit=$work/programs"
ls -l "$release"
