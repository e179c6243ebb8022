#!/usr/bin/env bash
# Fails if gofumpt would change a Go file that is not generated.
. internal/make/common.sh

files=$(git ls-files '*.go' ':!*.pb.go')
# shellcheck disable=SC2086 # one argument for each file
unformatted=$(go tool gofumpt -l $files)
[ -z "$unformatted" ] || die "run 'go tool gofumpt -w' on these files:"$'\n'"$unformatted"
