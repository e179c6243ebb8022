// Package property defines and checks the consistency models of third-party stores.
//
// A model is a list of properties, see [OfModel]. A data type offers a [Check] for each property
// that it can verify, and [ChecksForModel] either finds one for every property of a model or fails.
// A verdict names the properties of the checks that ran, so it cannot claim more than was checked.
//
// The checkers in this package are for stores without causal contexts. Only real time orders their
// writes, and all values and elements of a key must be unique. At the end of a run every key is
// read through every node; and package finalstate classifies it by these final reads.
//
// [Quorum] finds stale reads, and [ListingsChecker] and [Expiry] apply its rule to scans and TTLs.
//
// [LivenessChecker] applies to every model. It rejects runs in which the store served too little
// for the other checks to mean anything.
//
// # Example
//
// A store claims eventual consistency. These operations on one register run one after the other,
// and all succeed:
//
//	process 0: put a
//	process 0: put b
//	final read through n1    returns b
//	final read through n2    returns a
//
// First, [OfModel] lists the model's properties, and [ChecksForModel] picks a check for each:
//
//   - [PhantomsChecker] passes, because clients wrote both a and b.
//   - [FinalState.LostWritesChecker] requires b, since its put began after that of a had ended. It
//     passes, because n1 shows b.
//   - [FinalState.ConvergenceChecker] reports a stale replica, because n2 lacks a write that n1
//     has.
//
// If both nodes had returned a, they would have converged, but b would be a lost write. A store
// that claims only last-write-wins would pass that history, because any write of a key may win.
//
// # What a correct store may do
//
// Package exemption lists the cases that do not count. The claims themselves allow the following.
//
// Without repair, a write may have missed a replica if it was made during a fault, up to 2 s before
// it, or before the store had recovered from it. A later kill, disk fault, membership change, hook
// or fault script may also have removed a copy. Nodes may then also disagree on the key's listing,
// or show a deleted or expired value. But no node may lack a write of that key that was
// acknowledged and safe from faults. The verdict lists convergence as not claimed, and has a claim
// of its own for the remaining written keys.
//
// If the store claims no order of keys, a put during a listing may make the listing repeat that
// key. A final listing may differ from the final reads by an indeterminate write that no read has
// shown.
//
// Under "lww", any write of a key with a TTL may win, but a run fails if many values vanish early.
// Several values that vanish only across a kill or the loss of a disk are reported as "lost-write".
// If only a fault script can explain a value that vanished or outlived its TTL, the run is unknown.
//
// For the claim "merges-fields", a fault script counts as a partition. If the script leaves
// replication working, the claim holds but proves nothing. Without "merges-fields", and under a
// model that allows stale reads, a row whose name begins with "bare" may lose the field "a", with
// which it was created. All nodes must still agree on the row in the end.
//
// With decrements, a node's copy of a counter may go back.
//
// An unreadable key makes the run unknown instead of invalid in these cases:
//
//   - A node is down or hangs, a disk was damaged or replaced, or a fault may not have been healed.
//   - Other nodes read the key, and the failing node may serve only its own keys.
//   - Other keys became readable in the last third of the wait.
//   - The error suggests trying again, and the machine was overloaded or a clock was skewed.
//
// Some refused writes cause only a warning, because a correct store may have reasons for them:
//
//   - The node says that it is full, although no disk fault or fault script can have caused that.
//   - The refusals follow clock skew, or damage to another node's files without a claim of
//     availability.
//   - All nodes refuse the writes of a single key.
//   - The store refuses to overwrite values and has overwritten none, so values may be immutable.
//   - The node refuses only one kind of write, or refuses transactions or custom functions.
//
// # The copies of nodes
//
// The checks of each node's own copy allow for the following:
//
//   - A copy may hold any write that may have replaced the expected write under the store's model.
//     Under last-write-wins or clock skew, that is any write, unless the same node later prefers
//     the expected write. If a key has more than N copies, the copy of any node counts.
//   - If a copy still changes after "settle", the run is unknown.
//   - The copy of a deleted key may vanish.
//   - Without "durable-replicas", a crash may take a tombstone from a node. A repair may then bring
//     back a value that the node held before the crash.
//   - A hook counts as a restart.
//   - A node that is not an owner may keep or drop a copy. So if the client has no "owners", any
//     copy may vanish, unless N covers all nodes. With sloppy quorums or changing members, N equal
//     copies at the end are then enough. Otherwise an outdated copy in addition to those N makes
//     the run unknown.
//
// A "get-local" that fails without its peers is not suspected of asking them if it has succeeded on
// an isolated node, or has lacked a write that a quorum read would have shown.
package property
