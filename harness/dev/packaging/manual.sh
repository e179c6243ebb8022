#!/bin/sh
# Copies the manual into FOLDER, together with the files outside of docs/ that its pages link to.
#   manual.sh FOLDER
set -eu
mkdir -p "$1"
folder=$(cd "$1" && pwd)
cd "$(dirname "$0")/../../.."

for path in README.md CHANGELOG.md CONTRIBUTING.md action.yml docs docker/README.md docker/compose.yaml \
	docker/kubernetes harness/lab/mutation/catalogue/README.md harness/target/builtin \
	store/storepb/kv.proto store/crdt/doc.go; do
	mkdir -p "$folder/$(dirname "$path")"
	cp -R "$path" "$folder/$(dirname "$path")"
done
