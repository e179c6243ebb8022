// Package timeline derives from the nemesis's history lines which faults were active at a given
// time, and which nodes and clients could reach each other then.
//
// A [Window] is one fault with the times from its evidence. A [Timeline] holds all windows of a
// run, and [Reach] is the connectivity that remains under a set of faults. Failure detection takes
// seconds, and [Timeline.Stable] allows for that.
package timeline
