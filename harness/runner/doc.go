// Package runner runs a workload and a nemesis against a cluster, and checks the history.
//
// [Run] does both: [Record], then [Conclude].
//
// Record starts the cluster, runs the clients while faults are injected, heals all faults, waits
// until the store is quiescent, and reads every replica. It writes each step to the history
// immediately.
//
// Conclude checks only the history, so [Check] and [CheckDir] give the same verdict for a stored
// run. A simulation calls Record inside a testing/synctest bubble, and Conclude outside, where time
// is real and checkers have time limits.
//
// One goroutine owns the generator and the client lines of the journal. Each client thread and
// each fault has a goroutine, too. All waits use package time, no lock is held while waiting, and
// no two operations begin at the same instant. So one seed gives one history in a bubble, unless
// local copies are sampled. When Record returns, its goroutines have ended. The exception is a
// client that ignores its deadline: Record waits for it only up to a limit.
//
// All times are relative to the start of the load.
//
// A failure to inject or to heal a fault makes later violations unknown. A node that does not
// start, and a membership change or a hook that the store refuses, are not such failures.
package runner
