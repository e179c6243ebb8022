// Package scenario tests a store step by step, in a Ginkgo spec or a plain Go test. A script sends
// single requests, injects faults, and states with Gomega what it expects. Like any other run, it
// records a history, and ends with final reads, the checkers and a report.
//
// In a simulation the script runs in virtual time, and so does Eventually. A process runs one script
// at a time. docs/guides/SCENARIOS.md shows how to write one, and lists its calls.
package scenario
