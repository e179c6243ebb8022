// Package crashpoint decides in which order faults go through the crash points of a store.
//
// A store has only a few dozen distinct calls on its data files, so they can be enumerated instead
// of drawn. A [Queue] lasts for one run, unless a hunt passes its own in the context of its runs.
package crashpoint
