// Package seeds runs many seeds of a simulation in supervised worker processes.
//
// A seed needs a disposable process: a panic in any goroutine of the store ends it, and a goroutine
// that is blocked on a mutex stops virtual time for ever. So the parent ([Run]) hands seeds to
// workers ([Work]), which announce each seed before they start it. If a worker crashes or exceeds
// its real-time limit, that is the seed's outcome, together with the worker's standard error: its
// panic, or the stacks of all its goroutines. The worker is then replaced. If an external signal
// ended the worker, its seed is retried.
//
// Some seeds run twice, with different GOMAXPROCS, and must give the same checksum. This tests that
// the simulation is deterministic.
//
// The package does not know what a seed does. Parent and workers exchange JSON lines over standard
// input and output.
package seeds
