// Package trace stores the messages of a simulated network, in the file trace.jsonl of a run's
// folder.
//
// A [Line] is a message, or an event at a node or a link. A run has far more lines than anybody
// reads. [Shorten] keeps those about one key and one period of time. Times are the same as in the
// run's history, so a report can draw both side by side, as in Lamport's diagrams ("Time, Clocks,
// and the Ordering of Events in a Distributed System", CACM 1978).
//
// A trace helps people to understand a run. Checkers do not read it. All functions are safe for
// concurrent use and do not change the lines that they get.
package trace
