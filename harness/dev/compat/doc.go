// Package compat tests the guarantees of docs/COMPATIBILITY.md.
//
// Each folder of testdata that is named after a commit holds what that release's own programs have
// produced. Every release keeps its stored data: data directories, runs, regression tests, the
// files of hunts, and the target files and programs that it has run. Only the last release has
// snapshots of its interfaces: flags, Make targets, gRPC services, HTTP responses, metrics, and Go
// examples. Something may be missing from those only if CHANGELOG.md names it.
// testdata/record/record.sh creates such a folder:
//
//	harness/dev/compat/testdata/record/record.sh COMMIT
//
// testdata/public.txt lists the public Go names, and compare.sh compares two builds.
package compat
