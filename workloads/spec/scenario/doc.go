// Package scenario runs a Ginkgo spec that tests a store step by step. The spec sends single
// requests, injects faults, and states with Gomega what it expects. Like any other run, it records a
// history, and ends with final reads, the checkers and a report.
//
// In a simulation the script runs in virtual time, and so does Eventually. A script uses one
// goroutine. docs/guides/TEST-PARTITION.md shows how to write one.
package scenario
