// Package public reaches the reference store through its public API alone, as the authors of another
// store reach theirs. It has the client and the commands of harness/lab/bench/reference.yaml, for
// containers and for the simulator.
//
// With that file a run has the runner and the checkers of a third-party store, and none of the
// reference store's audits and invariants. So the correct store measures their false alarms, and the
// seeded bugs measure their power.
package public
