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
	sed -i /^todo:/d $kind/cartwheel.yaml # as its user does, after finishing the file
done
for file in built.yaml composed.yaml ./*/cartwheel.yaml; do
	"$programs/cartwheel" targets "./$file"
done
