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
//
// # To change something
//
//   - A name that is not public: change it and its callers. Leave no alias or forwarder.
//   - A public Go name: run "make golden", and read the diff of testdata/public.txt. A removed or
//     changed line needs an entry in the changelog. So does a new method of an interface that users
//     implement: prefer a new interface. The last release's examples must compile unchanged.
//   - A command, flag, Make target, metric or route: give the upgrade step in the changelog, under
//     "Unreleased". The test that fails says which name that entry must have.
//   - A field or method of gRPC: add, and never remove or renumber, because nodes of two releases
//     work together during an upgrade.
//   - A stored format: follow docs/dev/FORMATS.md#to-change-a-stored-format. A renamed Go field
//     keeps its JSON or YAML key.
//
// To show that a refactoring has changed no behaviour, run "compare.sh OLD_PROGRAMS NEW_PROGRAMS".
// It prints every difference in simulated runs, checks of stored runs, help texts, and the files of
// init and export.
package compat
