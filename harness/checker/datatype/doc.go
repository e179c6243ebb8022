// Package datatype checks that sets, lists, counters and carts contain what was added to them.
//
// Elements are unique, so a response identifies the adds that it reflects. A counter is compared
// with bounds: the increments acknowledged before the get, and those attempted by its end.
package datatype
