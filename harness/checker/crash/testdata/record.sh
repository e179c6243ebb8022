#!/bin/bash
# Crashes the programs in programs/ and Redis, and records their output in reports/.
# It needs go, javac, rustc, g++, erlc, Python 3.11 and redis-server.
here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d) && cd "$work" && cp "$here"/programs/* . || exit
trap 'rm -r "$work"' EXIT
ulimit -c 0

record() { # PREFIX 'ARGUMENT...' COMMAND...
	for how in $2; do
		"${@:3}" "$how" 2>&1 | head -n 100 | sed "s|$work|/app|g" >"$here/reports/$1-$how.txt"
	done
}

go build -trimpath ring.go && record go 'nil index repanic helper library lines recursion' ./ring
javac -nowarn -d . Ring.java && record java 'plain wrapped suppressed native' java org.example.Ring
record python 'replay wrapped segfault group' /usr/bin/python3 -X faulthandler ring.py
g++ -g -fsanitize=address -o ring ring.cc && record cc 'assert throw range freed' ./ring
erlc ring.erl && record erlang 'boot server' erl -noshell -s ring

# The dependency gets the path that it would have in the official image of Rust.
mkdir codec && echo 'pub fn first(b: &[u8]) -> u8 { b[0] }' >codec/lib.rs
rustc -g --crate-type lib --crate-name codec codec/lib.rs \
	--remap-path-prefix codec=/usr/local/cargo/registry/src/index-1949cf8c/codec-1.2.0/src
rustc -g --edition 2021 --extern codec=libcodec.rlib ring.rs
record rust 'unwrap dependency assert' env RUST_BACKTRACE=0 ./ring
record rust-trace 'unwrap dependency assert' env RUST_BACKTRACE=1 ./ring
record rust-full unwrap env RUST_BACKTRACE=full ./ring
for scheme in legacy v0; do
	RUSTC_BOOTSTRAP=1 rustc -g -Z unstable-options -C symbol-mangling-version=$scheme generic.rs
	record rust-generic $scheme env RUST_BACKTRACE=1 ./generic
done
record rust-full v0 env RUST_BACKTRACE=full ./generic

redis() {
	redis-server --port 0 --unixsocket socket --enable-debug-command yes |
		sed -n '/BUG REPORT START/,/INFO OUTPUT/p' &
	until redis-cli -s socket ping &>/dev/null; do sleep 0.1; done
	redis-cli -s socket debug "$1" &>/dev/null
	wait
}
record redis 'segfault assert panic oom' redis
