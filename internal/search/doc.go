// Package search runs randomized searches over seeds in deterministic simulation.
//
// [Search.Run] is "cartwheel sim", [Hunt.RunPart] is "cartwheel hunt", and [Search.Cover] is a
// search guided by coverage. Seeds run in worker processes, which call [Search.Work].
//
// On real nodes, [TargetHunt] is "cartwheel hunt --target", and [Regress] is "cartwheel regress".
package search
