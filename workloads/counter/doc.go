// Package counter tests counters that an application builds from siblings: the final sum must be
// correct.
//
// The store itself has no counters. So each value has one sum for every session, and a session
// changes only its own. Clients merge siblings by taking the greater sum of each session (the
// PN-counter of Shapiro and others, 2011). Each client reads a counter, merges the siblings,
// counts up or down by one, and writes the result with the context of the read. If the read fails,
// it counts without a context. A session remembers its own sum, because a stale read would make it
// count from an old value.
//
// Quorums are sloppy, so that clients can count during partitions. Every acknowledged increment
// must be counted at the end, and none that was never attempted. An indeterminate increment may
// be counted. It ends the session, because the session's sum is then unknown.
package counter
