// Package replica checks the store's state at the end of a run: that the replicas of each key have
// converged, that they hold every acknowledged write or a successor of it, and that no node reports
// an invariant violation.
//
// It gives the final reads of every replica and the writes in package index to package finalstate,
// which has the rule, and reads the nodes' audits.
//
// # Example
//
// Three puts to one key are acknowledged. Then all faults are healed, the cluster becomes
// quiescent, and each replica is read directly:
//
//	put a
//	put b, with the context of a
//	put c, without a context
//	final reads: n1 has {b, c}, n2 has {b, c}, n3 has {b}
//
// First, [Convergence] compares the three replicas. n3 differs from the others, so the key is
// divergent. Next, [LostWrites] looks for each acknowledged write on each replica. No replica has
// a, but all have b, which supersedes it. Nothing supersedes c, so its absence from n3 is a lost
// write.
//
// A put of c that had timed out would not count as lost, though the replicas would still have to
// agree. If the cluster had not become quiescent and the replicas were still changing, c might
// only be late, and both verdicts would be unknown.
package replica
