// Package history writes, reads and validates the history of a run.
//
// On disk a history is JSON lines, one [harness.Op] each; docs/reference/HISTORY.md describes the
// format, which other tools may write too. A [Writer] passes each line to the operating system
// before the operation begins. So if the harness is killed, the history still shows which
// operations were under way. A [Reader] accepts a last line that was cut short, and no other
// damage.
//
// Call [Validate] before a checker sees a history. If a process had two operations at once, for
// example, a checker could fail a correct store, or pass a faulty one.
package history
