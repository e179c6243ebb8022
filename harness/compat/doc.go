// Package compat tests backward compatibility with earlier releases. docs/COMPATIBILITY.md defines
// what is covered, and how a feature is deprecated.
//
// Each folder of testdata that is named after a commit is a release, in the words of its own
// programs: its Go packages, commands and flags, services and metrics, what it has stored, and a
// target file with a client that it has run. testdata/record/record.sh makes such a folder:
//
//	harness/compat/testdata/record/record.sh COMMIT
//
// Intended differences are listed in testdata/exceptions.txt, each with a reason.
package compat
