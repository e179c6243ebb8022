// Package compat has tests that hold every later release to what an earlier one offered.
// docs/COMPATIBILITY.md says what that is, and how something is retired.
//
// Each folder of testdata that is named after a commit is a release, in the words of its own
// programs: its Go packages, commands and flags, services and metrics, what it has stored, and a
// target file with a client that it has run. testdata/record/record.sh makes such a folder:
//
//	harness/compat/testdata/record/record.sh COMMIT
//
// What has to differ all the same is in testdata/exceptions.txt, with a reason.
package compat
