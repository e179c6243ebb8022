// Package batchtest compares the check of a history in batches with the check of the whole history.
//
// Tests that run correct and faulty stores reach [RunAndSpotCheckBatches] through noisetest.Run, so
// that each new checker and each new defect is compared too. The flag -all-batched compares every
// run, and not only a sample.
package batchtest
