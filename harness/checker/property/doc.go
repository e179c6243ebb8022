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
package property
