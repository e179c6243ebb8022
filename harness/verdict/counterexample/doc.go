// Package counterexample makes an anomaly easy to read. It finds a few operations of a history in
// which the same checker still reports the same anomaly.
//
// It starts with the operations that the checker gave as evidence. If they do not show the anomaly
// by themselves, it takes all operations of the key, and then all operations. From these it removes
// operations while the anomaly remains: first halves, at the end single ones. This is delta
// debugging (Zeller and Hildebrandt, IEEE TSE 2002), but without the search among subsets.
//
// Each operation that is kept also keeps those that explain it. A read keeps the writes that it
// returned, a write keeps the operation that supplied its context, and a compare-and-set keeps the
// writes that decided its outcome. Otherwise the checker would find anomalies that the real
// history does not have. For the same reason, all earlier writes by custom functions are kept.
//
// The package uses no clock and no goroutines. The context limits the search.
package counterexample
