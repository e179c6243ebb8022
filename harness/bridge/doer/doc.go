// Package doer gives the methods of [harness.Client] to a client that sends every operation in the
// same way, by its method Do.
package doer
