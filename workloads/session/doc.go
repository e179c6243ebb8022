// Package session tests two session guarantees: read-your-writes and monotonic reads.
//
// Requests use single replicas, sloppy quorums and no repair, so quorums do not help. The
// guarantees come from floors. A floor is the context of a client's last answer for a key, sent
// with its next read. The store must then return at least those versions, or fail (Terry et al.,
// Session Guarantees for Weakly Consistent Replicated Data, 1994). Section 5 of the Dynamo paper
// only makes this more likely. Puts carry the same context, so they supersede what their session
// has seen.
//
// "session-weak" is the same without floors. It is expected to violate the guarantees, which shows
// that the checkers can fail. "mended" uses the same clients to test that read repair updates stale
// replicas.
package session
