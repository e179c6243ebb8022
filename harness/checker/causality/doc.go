// Package causality checks responses against their causal history. It checks that each response is
// well-formed, that a get misses no write that was acknowledged, seen by its session or seen by the
// writer of a value, and that the number of siblings is possible.
//
// Each checker compares sets of writes from package index. Versions and contexts are those of the
// Dynamo paper, sections 4.3 to 4.5.
package causality
