#!/bin/sh
# Leaves what "init" of a release writes for each kind of project, and further target files that
# the release accepts, below the folder PROJECTS:
#
#	projects.sh PROGRAMS PROJECTS
set -eu
programs=$(cd "$1" && pwd)
cp -r "$(dirname "$0")/projects" "$2"
cd "$2"
mkdir dockerfile module binary
echo 'FROM scratch AS shop' >dockerfile/Dockerfile
echo 'module shop' >module/go.mod
for kind in compose dockerfile module binary; do
	mkdir $kind/.git # or the workflow goes to the root of this repository
	"$programs/cartwheel" init $kind
	rmdir $kind/.git
	# Finish the file, as its user does.
	sed -i -e '/^todo:/d; /^environment: FILL_IN/d; s/^promises: FILL_IN/promises: eventual/' \
		-e 's/^port: FILL_IN/port: 8001/; s,^data: FILL_IN,data: /data,' \
		-e 's,call: FILL_IN .*such as \([^;]*\).*,call: \1,' $kind/cartwheel.yaml
done
for file in built.yaml composed.yaml ./*/cartwheel.yaml; do
	"$programs/cartwheel" targets "./$file"
done
