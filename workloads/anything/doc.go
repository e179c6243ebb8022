// Package anything is the fuzzing workload: any request, with any options, on keys of any shape.
// The seed decides how often each occurs, and omits some altogether (Groce and others, "Swarm
// Testing", 2012). The idea is that of CockroachDB's kvnemesis.
//
// Each operation carries its own [harness.Request]. On half of the keys, the options always make
// a request reach two of the three owners, so reads of those keys must not be stale.
package anything
