// Package crashpoint decides in which order faults go through the crash points of a store.
//
// A store has only a few dozen distinct calls on its data files, so they can be enumerated instead
// of drawn. A [Queue] lasts for one run, unless a hunt passes its own in the context of its runs.
//
// Each point gets a turn before any gets a second. Within a pass, the queue prefers the points that
// the store has reached, those with the fewest crashes in earlier hunts, and the calls that a
// random kill is least likely to hit.
//
// The first fault of "crash=each", "crash=degraded" and "crash=recovery" only records the store's
// calls before it kills the nodes. "crash=each" tries truncations, removals and renames first. It
// waits about 10 s for its crash point, but not for a node that is idle while another has been
// stopped.
//
// While "crash=each" or "crash=degraded" waits, it runs the hooks without "undo" on every node, in
// the order of their names. "crash=degraded" also runs them once before it waits, to flush some of
// the last writes. The verdict names a hook that succeeds on no node within the first wait. No
// hooks run on an existing cluster.
//
// "crash=function" never chooses a function of a shared library. If the program has too few
// symbols, as the JVM does, the thread is stopped at a random system call instead.
//
// A schedule stores a crash point by its call or function. If the store renames that function, the
// field "function" in schedules and regression tests must be corrected.
package crashpoint
