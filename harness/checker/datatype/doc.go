// Package datatype checks that sets, lists, counters and carts contain what was added to them.
//
// Elements are unique, so a response identifies the adds that it reflects. A counter is compared
// with bounds: the increments acknowledged before the get, and those attempted by its end.
//
// # Example
//
// These operations on one set run one after the other:
//
//	add 1   ok
//	add 2   ok
//	add 3   timed out
//	get     returns {3}
//	get     returns {1}
//
// First, the check of a set finds when each element became known: when its add was acknowledged, or
// when a read first returned it. Next, it examines the reads that began after that. Element 1 is
// missing from the first get but present in the second, so the first get was merely stale. Set
// counts that, and only [FreshSet] rejects it. Element 2 never appears, so it is lost. Element 3
// did not have to appear, because its add timed out. But the first get returned it and the last one
// did not, so it is lost too.
//
// If the three adds were increments of a counter, [StoreCounter] would require both gets to return
// between 3 (the acknowledged increments) and 6 (all that were attempted).
package datatype
