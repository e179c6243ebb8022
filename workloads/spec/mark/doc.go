// Package mark has the markers in the output of suites that command tell recognises. It imports
// nothing, so that tell does not depend on the suites.
package mark

// Control is the Ginkgo label of a spec that runs a weak setting, to show that the checkers detect
// the resulting violation. Such specs run last, and try a short load first.
const Control = "control"

// Further Ginkgo labels.
const (
	// Simulated marks a spec that runs on real nodes only if FOCUS and CLUSTER ask for it.
	Simulated = "simulated"
	// Short marks a spec whose load on real nodes is light, and short unless TIME is set.
	Short = "short"
)

// Subject begins a Ginkgo label that names what a spec is about, such as a mechanism of the store. The
// page of a job groups its specs by these labels.
const Subject = "subject:"

// MakeTarget is the environment variable that tells a spec which Make target has started it.
const MakeTarget = "CARTWHEEL_MAKE_TARGET"

// StoreImage is the environment variable with the image of the reference store, if that has already
// been built from the checkout.
const StoreImage = "CARTWHEEL_SUITE_IMAGE"

// Markers in the output of a suite, for programs that merge the output of several.
const (
	Event    = "|" // after a run's name: something happened
	Progress = "~" // after a run's name: its progress
	Row      = "|" // between the cells of the table of runs
	Failed   = "!" // before a line about a spec that failed

	Cause           = "failure cause: "  // before a name that failures with the same cause share
	Needs           = "skipped, needs: " // before what a skipped spec lacks
	Skipped         = "skipped, says: "  // before the message of a spec that has called Skip itself
	SimulatedPrefix = "sim/"             // before the name of a simulated run

	// Head is the first row of the table. Programs match its text, so it never changes.
	Head = "| run | had to be | was | report |"
	// HeadOfStores is the first row of a table about third-party stores.
	HeadOfStores = "| run | store | settings | faults | promised | had to be | was | report |"
)
