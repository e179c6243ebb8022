#!/usr/bin/env bash
# Usage: proto.sh [--check]
# Generates store/storepb from its .proto files. With --check, it fails if that changes anything.
. harness/dev/make/common.sh

need protoc protobuf-compiler
before=$(cat store/storepb/*.pb.go)
GOBIN=$PWD/bin/tools go install google.golang.org/protobuf/cmd/protoc-gen-go \
	google.golang.org/grpc/cmd/protoc-gen-go-grpc
PATH=$PWD/bin/tools:$PATH protoc --go_out=. --go_opt=module=cartwheel \
	--go-grpc_out=. --go-grpc_opt=module=cartwheel store/storepb/*.proto
go tool gofumpt -w store/storepb/*.pb.go
# The version of protoc differs between machines, so it is left out of the header.
for file in store/storepb/*.pb.go; do
	text=$(sed -E 's,^(//[[:space:]-]*protoc[[:space:]]+)v[0-9.]+$,\1(any),' "$file")
	printf '%s\n' "$text" >"$file"
done
if [ "${1:-}" = --check ] && [ "$before" != "$(cat store/storepb/*.pb.go)" ]; then
	die "the generated code was out of date: commit the changes in store/storepb"
fi
