// Package shrink minimizes a failing run while it still shows the same anomaly.
//
// A [Case] describes a run as data: its seed, nodes, clients and faults, and what each client did
// when. [Shrink] removes parts of it and asks a [Predicate] whether the anomaly still shows. It
// first removes whole keys, faults, clients and nodes, because that removes most at once. Then it
// removes halves, quarters and finally single operations. This is delta debugging (Zeller and
// Hildebrandt, IEEE TSE 2002), but without the search among subsets. After that it merges clients,
// shortens pauses and rounds times. It repeats all this until nothing changes any more.
//
// The search uses no goroutines, clock or random numbers, so the same answers lead to the same
// result. The context limits the search. In a distributed system, removing one operation changes
// everything after it. So the result is small, but not always the smallest.
package shrink
