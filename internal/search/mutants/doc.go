// Package mutants has the campaigns of mutation testing, which "cartwheel mutants" runs: [Seeded]
// for the bugs of the catalogue, and [Random] for random mutants.
package mutants
