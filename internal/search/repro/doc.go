// Package repro reproduces failures on real nodes, where a replay shows one only by chance.
//
// A [Case] has all that is needed to run a failure again; as a file it is a regression test. A
// [Runner] finds the case that reproduces a failure, and whether it is fixed. Shrinking and
// "cartwheel regress" share these. The package starts no node itself.
package repro
