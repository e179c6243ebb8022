// Package isolation checks histories of transactions against isolation models, from read
// uncommitted to strict serializability. It also has the checker of Jepsen's bank test.
//
// It follows Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies from Experimental
// Observations" (VLDB 2020). Every write of a key has a unique value, so a read identifies the
// transaction that it depends on, and a read of a list also shows the order of earlier appends.
// Take these two committed transactions on lists that begin empty:
//
//	T0: append x 1, append y 1
//	T2: r x [], r y [1]
//
// First, the checker looks at each read alone (reads.go). It would report a value that nobody
// wrote, or that a failed transaction wrote. Both of T2's reads are possible.
//
// Next, it derives which transaction must precede which (edges.go). T2 read the 1 that T0 appended
// to y, so T0 precedes T2: a write-read (wr) edge. T2 missed the 1 that T0 appended to x, so T2
// precedes T0: a read-write (rw) edge, or anti-dependency.
//
// Then it looks for cycles (cycles.go), which are the anomalies of Adya's "Weak Consistency"
// (1999). T0 -wr-> T2 -rw-> T0 has one rw edge, so it is G-single. Read committed allows it, and
// snapshot isolation does not (model.go): that model allows only cycles with two adjacent rw edges
// (Cerone and Gotsman, "Analysing Snapshot Isolation", 2016).
//
// Last, it orders the writes whose order no read shows: most writes to registers, and appends that
// nobody read (search.go). A history satisfies a model only if some order of these writes has no
// forbidden cycle. The problem is NP-complete, so the search may end with an unknown verdict.
//
// Most isolation models do not say when a commit must become visible, so a run also checks that no
// committed write is lost at the end.
//
// Transactions have no predicate reads, so phantoms are not checked. Checkers are safe for
// concurrent use, and the same history always gives the same finding.
//
// The models also have Adya's names: PL-1, PL-2, PL-2.99, PL-SI, PL-3 and PL-SS. Any name may begin
// with a colon, as in EDN.
package isolation
