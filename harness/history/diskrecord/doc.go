// Package diskrecord defines what a simulated run records about its disks.
//
// The simulation reads all disks whenever a fault or the operator takes data from one. The final
// phase writes the [Record] into the history. So checkers need not guess from the faults which
// writes a store may have lost, and a stored run can be checked again. The record has only facts.
// The rules are in package index (disks_recorded.go) and in package replica (sizes.go).
package diskrecord
