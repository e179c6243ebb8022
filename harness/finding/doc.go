// Package finding builds the result of a check. A [Collector] counts anomalies by kind, and keeps
// and explains only the best examples.
//
// [Terms] define which kinds violate a guarantee. The others are counted among the figures and do
// not change the verdict. Package checker has the table that decides this.
package finding
