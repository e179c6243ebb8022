// Package replica checks the store's state at the end of a run: that the replicas of each key have
// converged, that they hold every acknowledged write or a successor of it, and that no node reports
// an invariant violation.
//
// It compares the final reads of every replica with the writes in package index, and reads the
// nodes' audits.
package replica
