// Package crashpoint decides in which order faults go through the crash points of a store.
//
// A store has only a few dozen distinct calls on its data files, so they can be enumerated instead
// of drawn. A [Queue] lasts for one run, unless a hunt passes its own in the context of its runs.
//
// Each point gets a turn before any gets a second. Within a pass, the queue prefers the points that
// the store has reached, those with the fewest crashes in earlier hunts, and the calls that a
// random kill is least likely to hit.
package crashpoint
