// Package isolation checks histories of transactions for read committed, snapshot isolation,
// serializability and strict serializability.
//
// It follows Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies from Experimental
// Observations" (VLDB 2020). Every write of a key has a unique value, so a read names the
// transaction that it depends on, and a read of a list also shows the order of earlier appends.
// That gives a graph of dependencies, whose cycles are the anomalies of Adya's "Weak Consistency"
// (1999). Snapshot isolation allows only cycles with two adjacent anti-dependencies (Cerone and
// Gotsman, "Analysing Snapshot Isolation", 2016).
//
// Reads do not show the order of all writes: not of registers, and not of appends that nobody read.
// A history satisfies a model only if a search finds an order of these writes without a forbidden
// cycle. The problem is NP-complete, so the search may end with an unknown verdict.
//
// Checkers are safe for concurrent use, and the same history gives the same finding.
package isolation
