// Package custom builds workloads from a user's generator and checker: Go values, or a [Program] in
// any language.
//
// It does not trust the user's code. A generator or checker that fails makes the run unknown. A
// checker sees only histories with complete final reads, because any other history may appear to
// have lost writes. Its finding is validated before it is reported.
package custom
