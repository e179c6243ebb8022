#!/bin/sh
# Makes an installation of cartwheel: the folders bin, lib and share below FOLDER.
#   tree.sh SYSTEM MACHINE FOLDER ENGINE...
# SYSTEM and MACHINE are the target platform, as GOOS and GOARCH: linux or darwin, amd64 or arm64.
# ENGINE is the GOARCH of a Docker Engine. The programs that go into images are built for each.
# The native programs in bin/ write manuals and completions. LDFLAGS are more flags for the linker.
set -eu
system=$1 machine=$2 folder=$3
shift 3
cd "$(dirname "$0")/../../.."

build() { # system, machine, folder, packages...
	mkdir -p "$3"
	goos=$1 goarch=$2 into=$3
	shift 3
	CGO_ENABLED=0 GOOS=$goos GOARCH=$goarch \
		go build -trimpath -gcflags=all=-dwarf=false -buildvcs=auto \
		-ldflags "-s -w ${LDFLAGS-}" -o "$into/" "$@"
}

build "$system" "$machine" "$folder/bin" ./harness/cmd/cartwheel ./store/cmd/cartwheeld \
	./store/cmd/cartwheelctl
for engine; do
	build linux "$engine" "$folder/lib/cartwheel/linux-$engine" \
		./harness/cmd/shaper ./store/cmd/cartwheeld
done
# On Linux, the daemon for images is also the native one.
if [ -e "$folder/lib/cartwheel/$system-$machine/cartwheeld" ]; then
	ln -sf "../lib/cartwheel/$system-$machine/cartwheeld" "$folder/bin/cartwheeld"
fi

share=$folder/share
bash=$share/bash-completion/completions
zsh=$share/zsh/site-functions
fish=$share/fish/vendor_completions.d
mkdir -p "$share/man/man1" "$bash" "$zsh" "$fish"
harness/dev/packaging/manual.sh "$share/doc/cartwheel"
for program in cartwheel cartwheelctl cartwheeld; do
	bin/$program man "$share/man/man1"
	bin/$program completion bash >"$bash/$program"
	bin/$program completion zsh >"$zsh/_$program"
	bin/$program completion fish >"$fish/$program.fish"
done
