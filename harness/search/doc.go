// Package search runs randomized searches over seeds in deterministic simulation.
//
// [Search.Run] is "cartwheel sim", [Hunt.RunPart] is "cartwheel hunt", and
// [Search.RunCoverageGuided] is a search guided by coverage. Seeds run in worker processes, which
// call [Search.ServeAsWorker].
//
// [RegressionRunner] is "cartwheel regress". Package realnodes has the hunt on real nodes.
package search
