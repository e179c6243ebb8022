// Package result aggregates the results of a randomized search over seeds (fuzzing), which may run
// on many machines.
//
// A [Plan] splits its seeds into consecutive ranges. Given the plan and a number, a machine can run
// that [Part] with [RunPart], without coordination. A part keeps no list of seeds, only a [Tally]
// and a [Group] for each kind of failure. Its count of seeds is also the point at which to resume.
// [Merge] adds up the parts in a folder, and reports those that do not match.
//
// On real nodes a failure may be impossible to reproduce, so no result must get lost. Each run is
// therefore appended to a [Log] as soon as it has been checked, and the part is derived from that
// log.
//
// The package does not know what a seed does, and schedules nothing. Its values are not safe for
// concurrent use. A [Lock] keeps two processes from running the same part in the same folder.
package result
