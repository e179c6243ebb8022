# shellcheck shell=bash
# Functions for the benchmarks that compare cartwheel with an earlier revision.

# build_programs CARTWHEEL REVISION FOLDER puts the revision's program into the folder as "old", and a
# link to the other program as "new".
build_programs() {
	mkdir "$3/src"
	git archive "$2" | tar -x -C "$3/src"
	(cd "$3/src" && CGO_ENABLED=0 go build -trimpath -gcflags=all=-dwarf=false -buildvcs=false \
		-o "$3/old" ./harness/cmd/cartwheel) || exit
	rm -rf "$3/src"
	ln -s "$(cd "$(dirname "$1")" && pwd)/$(basename "$1")" "$3/new"
}

median() { sort -n | awk '{ all[NR] = $1 } END { print all[int((NR + 1) / 2)] }'; }
