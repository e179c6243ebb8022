// Package interrupt ends runs early, in two steps.
//
// The first step ends only the load. The run then heals its faults, waits for the store, reads the
// final state and checks it, as every run does. A hunt's budget and the first signal take this step.
//
// The second step stops the run, by ending its context. The run still heals its faults, and checks
// for a moment what it has recorded. A deadline and the second signal take this step.
package interrupt
