// Package mutants is "cartwheel mutants": it seeds each bug of the catalogue in the reference
// store, and checks that a run detects it.
//
// The simulated store is part of the command. So a simulated run with a seeded bug needs a build of
// its own, which a [Checkout] makes.
package mutants
