#!/usr/bin/env bash
# Runs the linters. They use the flags of the tests, so that no package is compiled again.
. harness/dev/make/common.sh
use_image_flags

golangci_version=v2.16.0

# golangci-lint is not a tool of go.mod, because its dependencies would become those of our users.
lint_go() {
	local tools=$PWD/bin/tools/golangci-$golangci_version
	[ -x "$tools/golangci-lint" ] ||
		GOBIN=$tools go install -ldflags=-s github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$golangci_version
	PATH=$tools:$PATH GOMEMLIMIT=${GOMEMLIMIT:-3GiB} golangci-lint run ./...
}

# Unlike golangci-lint, this also sees the files that build constraints exclude.
check_go_format() {
	local files unformatted
	files=$(git ls-files '*.go' ':!*.pb.go')
	# shellcheck disable=SC2086 # one argument for each file
	unformatted=$(go tool gofumpt -l $files)
	[ -z "$unformatted" ] || die "run 'go tool gofumpt -w' on these files:"$'\n'"$unformatted"
}

# shellcheck disable=SC2086 # one argument for each file
lint_scripts() {
	local shell_scripts python_scripts python_sources
	shell_scripts=$(git ls-files '*.sh' .ci/run)
	python_scripts=$(git ls-files '*.py')
	python_sources=$(git ls-files '*.py' ':!*/testdata/*')

	need shellcheck shellcheck
	need flake8 flake8
	need mypy mypy
	shellcheck --external-sources $shell_scripts
	flake8 --max-line-length 120 $python_scripts
	# One example imports gRPC and generated code, which need not be installed.
	mypy --disallow-untyped-defs --explicit-package-bases --ignore-missing-imports --cache-dir /dev/null \
		$python_sources
}

lint_scripts
check_go_format
lint_go
go test -short -count=1 -vet=off ./harness/dev/lint
# This compiles every dependency a second time.
[ -n "${SHORT:-}" ] || GOOS=darwin GOARCH=arm64 go vet ./...
