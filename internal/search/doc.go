// Package search runs randomized searches over seeds in deterministic simulation.
//
// [Search.Run] is "cartwheel sim", [Hunt.RunPart] is "cartwheel hunt", and [Search.Cover] is a
// search guided by coverage. Seeds run in worker processes, which call [Search.Work].
//
// [Regress] is "cartwheel regress". Package realnodes has the hunt on real nodes.
package search
