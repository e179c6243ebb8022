// Package aging is a workload whose keys are written while they are young, and then only read.
//
// It is made for faults that replace disks. No later write hides that a value was lost or has
// returned, and the floors of sessions grow as old as the backups. There are three types of keys:
// those that are read with an old floor, those that are deleted, and those with strict quorums.
package aging
