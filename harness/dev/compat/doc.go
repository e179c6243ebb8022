// Package compat tests backward compatibility with earlier releases. docs/COMPATIBILITY.md defines
// what is covered, and how a feature is deprecated.
//
// Each folder of testdata that is named after a commit holds what that release's own programs have
// produced: its Go API, commands and flags, gRPC services, HTTP responses and metrics; data
// directories, runs, regression tests, and the checkpoints, logs and state of hunts; and target
// files, clients, a list of known failures, a workload program and a fault script that it has run.
// testdata/record/record.sh creates such a folder:
//
//	harness/dev/compat/testdata/record/record.sh COMMIT
//
// Intended differences are listed in testdata/exceptions.txt, each with a reason.
package compat
