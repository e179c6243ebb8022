// Package uptime checks a third-party store's claim of availability, see [Parse].
//
// It looks only at steady periods: those in which the set of active faults stays the same, and the
// store has had its time to notice the last change. Package timeline says which nodes reach each
// other in a period, and the claim says which of them must then serve.
//
// # Example
//
// A store of five nodes claims "majority", and notices faults within 2 s. n1 is paused from 10 s to
// 18 s, so the steady period lasts from 12 s to 18 s. The other four nodes reach a majority and
// must serve. Requests to n1, and most of those that began before 12 s or ended after 18 s, are
// left out.
//
//   - If n2 fails its writes until 13 s and then serves again, the store has recovered.
//   - If n2 still fails them at 16 s and until the period ends, that is a violation.
//   - If the pause had ended at 14 s, it might have been one slow election. That is a warning,
//     unless it happens under other faults, too.
//
// A store may abort transactions or shed load at any time. If it does so without faults, only a
// node that serves nothing at all counts. If the runner found its machine overloaded during a
// period, a violation there makes the run unknown.
//
// A node counts as away after damage to its disk, until the end of the run. After a change of members
// the claim applies to the new members. An outage within the time to settle after the change makes
// the run unknown, because a new member may still be catching up.
package uptime
