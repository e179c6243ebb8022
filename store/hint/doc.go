// Package hint delivers the hints that a node holds for other nodes (hinted handoff; paper,
// section 4.6).
//
// A [Handoff] looks for hints when it starts, at intervals, and when an owner comes up. It sends
// each hint to its owner, which merges it. After the acknowledgement it deletes the hint, unless
// another write was merged into it meanwhile. A hint may be delivered twice, which does no harm.
// Hints never expire. If the owner of a hint no longer owns the key, all current owners get it.
//
// Delivery starts slowly, so that an owner that has just come back is not flooded: one hint at a
// time, at a sixteenth of the rate. Both double after each complete page. If the owner does not
// answer, the round ends and delivery is slow again. The next round starts after the failed hint,
// so that a hint that cannot be sent in time does not block the others. A Handoff is safe for
// concurrent use.
package hint
