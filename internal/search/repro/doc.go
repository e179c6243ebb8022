// Package repro reproduces failures on real nodes, where a replay shows one only by chance.
//
// A [Case] has all that is needed to run a failure again; as a file it is a regression test. A
// [Runner] finds the case that reproduces a failure, and whether it is fixed. A [Minimizer] makes
// the case smaller. Hunts, "cartwheel shrink" and "cartwheel regress" share these types. A replay
// ends as soon as its failure shows ([UntilShown]). The package starts no node itself.
package repro
