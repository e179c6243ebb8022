// Package search runs randomized searches over seeds in deterministic simulation.
//
// [Search.Run] is "cartwheel sim", and [SimulatedHunt.RunPart] is "cartwheel hunt" in simulation.
// Seeds run in worker processes, which call [Search.ServeAsWorker].
//
// [RegressionRunner] is "cartwheel regress". Package hunt has the hunt on real nodes.
package search
