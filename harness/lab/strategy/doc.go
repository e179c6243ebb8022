// Package strategy compares ways to divide a ring among nodes: the three of the Dynamo paper
// (section 6.2) and that of package ring. It is used to draw figure 8 of the paper again. The
// store does not use it.
//
// A [Placement] says which nodes own which range of the ring. It reports how even the load is, how
// many bytes every node must know, and how much data moves when a node joins. Results depend only
// on the arguments, including the source of random numbers.
package strategy
