// Package mark has the markers in the output of suites that command tell recognises. It imports
// nothing, so that tell does not depend on the suites.
package mark

// How the output of a suite is marked, for programs that show several suites as one.
const (
	Event    = "|" // after a run's name: something happened
	Progress = "~" // after a run's name: how far it is
	Row      = "|" // between the cells of the table of runs
	Failed   = "!" // before a line about a spec that failed

	// Head is the first row of the table. Programs match its text, so it never changes.
	Head = "| run | had to be | was | report |"
	// HeadOfStores is the first row of a table about third-party stores.
	HeadOfStores = "| run | store | settings | faults | promised | had to be | was | report |"
)
