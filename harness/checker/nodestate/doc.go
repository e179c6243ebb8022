// Package nodestate decides which nodes may be down at the end of a run, and which must serve.
//
// The runner's final reads and all checkers ask [FromHistory], so that they agree. A node may be
// down only if a fault has damaged its files for good. A full or failing disk excuses nothing once
// it is healed.
//
// After the load, a run probes the nodes and the keys that seem to fail for good, and records each
// attempt. [DecideProbe] decides a probe, and [FromProbes] derives a [Report] for each node from
// all of them. [WriteOutcomes] decides which nodes must take writes, and [FinalReadSummary] lists
// the keys that no node could read.
package nodestate
