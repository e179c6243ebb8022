// Package nodestate decides which nodes may be down at the end of a run, and which must serve.
//
// The runner's final reads and all checkers ask [FromHistory], so that they agree. A node may be
// down only if a fault has damaged its files for good. A full or failing disk excuses nothing once
// it is healed.
//
// The runner examines the nodes after the final reads, and adds a [Report] to the history for each
// node that has exited, does not answer, takes no writes, or refuses to serve from its damaged
// files. [WriteOutcomes] decides which nodes must take writes, and [FinalReadSummary] lists the
// keys that no node could read.
package nodestate
