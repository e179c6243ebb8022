// Package causality checks responses against their causal history. It checks that each response is
// well-formed, that a get misses no write that was acknowledged, seen by its session or seen by the
// writer of a value, and that the number of siblings is possible.
//
// Each checker compares sets of writes from package index. Versions and contexts are those of the
// Dynamo paper, sections 4.3 to 4.5.
//
// Contexts are opaque, so no checker decodes them. The rule that a single writer with the latest
// context leaves one sibling needs no checker of its own: a violation is a false sibling for
// [Sanity], or a stale read for [Recency].
//
// # Example
//
// These operations on one key run one after the other, and all succeed:
//
//	process 0: put a
//	process 1: get                      returns {a}, with context C
//	process 1: put b, with context C
//	process 2: get                      returns {a}
//
// First, the index traces context C to the get that returned it. That get returned a, so b
// supersedes a. Next, it computes the writes that each response covers: its siblings and all that
// they supersede. The last get covers only {a}. Then each checker compares that set with the set
// that its guarantee requires:
//
//   - [Recency] requires all writes acknowledged before the get began, {a, b}. The get lacks b, so
//     it is a stale read. That is a violation with strict quorums, and only measured otherwise.
//   - [Sessions] requires only what process 2 has written or read before, which is nothing. If
//     process 1 had made the last get, it would have missed its own write.
//   - [Sanity] accepts {a}. It would reject {a, b}, because b supersedes a.
//
// A get that returns a sibling with an unknown causal past is skipped and counted, since its
// covered set may be incomplete.
package causality
