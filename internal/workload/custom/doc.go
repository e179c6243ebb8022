// Package custom builds workloads from a user's generator and checker: Go values, or a [Program] in
// any language.
//
// It does not rely on the user's code. A generator or checker that fails makes the run unknown. A
// checker sees only histories whose final reads were done, because any other may seem to lack
// writes, and its finding is examined before it is reported.
package custom
