// Package event counts the events that a run needs for its verdict to be meaningful: hinted
// handoff, repairs, siblings, and writes on the minority side of a partition. Each event also
// defines the plans under which it is required.
//
// # Example
//
// A run with sloppy quorums plans a partition that isolates n1. First, [Hinted] examines the plan.
// The partition separates nodes and writes may use fallback nodes, so the event is required. After
// the run, Hinted counts the acknowledged writes that a fallback node stored, such as this one:
//
//	put x = a   ok, stored by n2, and by n4 in place of n1
//
// If there is no such write, the run never exercised hinted handoff. Its verdict is then unknown,
// even if every checker found the history valid. With strict quorums no write can be hinted, so
// the event is not required.
package event
