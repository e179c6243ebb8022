// Package hunt counts what many seeds find, also if they run on many machines.
//
// A [Plan] splits its seeds into consecutive ranges. Whoever knows the plan and a number can [Play]
// that [Part], and talks to nobody. A part keeps no list of seeds, only a [Tally] and a [Group] for
// each kind of failure. It counts seeds in their order, so the number of those counted also says
// where to go on. [Merge] adds up the parts in a folder, and names those that do not fit.
//
// The package does not know what a seed does, and schedules nothing. Its values are not safe for
// concurrent use. A [Claim] keeps two processes from running the same part in the same folder.
package hunt
