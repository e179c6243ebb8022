// Package storeerror classifies the error texts of third-party stores.
//
// Clients pass on only text, so the classes are guesses. They decide how long a run waits and how a
// finding is worded, and may excuse a store, but never accuse one.
//
// An error of the harness itself needs no guess: package errorkind marks it where it arises.
package storeerror
