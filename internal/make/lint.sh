#!/usr/bin/env bash
# Runs the linters. They use the flags of the tests, so that no package is compiled again.
. internal/make/common.sh
use_image_flags

go vet ./...
go tool staticcheck ./...
files=$(git ls-files '*.go' ':!*.pb.go')
# shellcheck disable=SC2086 # one argument for each file
unformatted=$(go tool gofumpt -l $files)
[ -z "$unformatted" ] || die "run 'go tool gofumpt -w' on these files:"$'\n'"$unformatted"
go tool errcheck -exclude .errcheck -ignoretests ./...
go test -count=1 ./internal/lint
