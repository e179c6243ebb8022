// Package finalstate has the rule for the state of a store at the end of a run.
//
// After the last fault, each key is read on every node, in rounds. [Classify] puts a key into one
// [Class] by these reads, and a [ConvergenceCheck] turns the classes of all keys into a finding. Both
// are pure functions of the reads. An [Adapter] knows how the writes of a key are ordered: package
// replica has the one for causal contexts, and package property the one for real time.
//
// # Example
//
// A put of a and then a put of b are acknowledged. The last two rounds read n1, n2 and n3:
//
//	b b b   b b b   converged
//	a a a   a a a   lost: no read shows b
//	b b a   b b a   stale: the reads through n3 lack b
//	b b b   b b -   unread: the read through n3 has failed
//
// A further put of c has timed out, so no read has to show c:
//
//	b c c   b c c   divergent
//	b b b   b c c   changing: c may have taken effect after n1 was read
package finalstate
