// Package hint delivers the hints that a node holds for other nodes (hinted handoff; paper,
// section 4.6).
//
// A [Handoff] scans for hints at startup, periodically, and when an owner comes up. It sends each
// hint to its owner, which merges it. After the acknowledgement it deletes the hint, unless
// another write was merged into it meanwhile. Delivery is idempotent, and hints never expire. If
// the target of a hint no longer owns the key, all current owners get it.
//
// Delivery starts slowly, so that an owner that has just come back is not flooded: one hint at a
// time, at a sixteenth of the rate. Both double after each complete page. If the owner does not
// answer, the round ends and delivery is slow again. The next round starts after the failed hint,
// so that a hint that cannot be sent in time does not block the others. A Handoff is safe for
// concurrent use.
package hint
