// Package panics keeps a bug in a workload, a target or a checker from ending the process, which must
// still heal and stop its cluster.
package panics
