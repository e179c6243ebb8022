// Package exemption has the table of all reasons for which a case does not count against a claim.
//
// A checker reports each case as passed, as violated, or as exempt under an [ID]. An exemption covers
// only the keys and the nodes that its cause has touched, and ends when that cause has ended. Package
// timeline says what a fault has touched, and when.
//
// To add an exemption, add a row to table.go, and run "make golden" for docs/reference/CHECKS.md. The
// tests then demand two histories in examples_test.go: one of a correct store that needs the row, and
// one of a bug just outside it. They cross both with every kind of fault.
package exemption
