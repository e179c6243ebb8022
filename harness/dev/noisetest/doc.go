// Package noisetest checks that no decision depends on one of cartwheel's own sentences. It replaces
// the sentences in histories and results with noise, and expects the same verdicts, names of failures
// and advice.
//
// Tests that run correct and faulty stores call [Run] instead of runner.Run, so that each new checker
// and each new defect is covered too. The flag -all-noise checks the history of every run again, and
// not only a sample.
package noisetest
