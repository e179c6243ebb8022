// Package quorum decides whether a request has reached its quorum.
//
// A [Tracker] records which nodes were asked, acknowledged or failed, and returns a [Verdict]. It
// counts distinct nodes: a duplicate answer, or a fallback node that replaces two owners, counts
// once. A [Group] tracks a request that needs a quorum in several layouts. Neither is safe for
// concurrent use, because a request owns its trackers.
//
// R, W and N are those of section 4.5 of the Dynamo paper; strict and sloppy
// counting those of section 4.6.
package quorum
