// Package search runs randomized searches over seeds in deterministic simulation.
//
// [Search.Run] is "cartwheel sim", and [Hunt.RunPart] is "cartwheel hunt". Seeds run in worker
// processes, which call [Search.ServeAsWorker].
//
// [RegressionRunner] is "cartwheel regress". Package hunt has the hunt on real nodes.
package search
