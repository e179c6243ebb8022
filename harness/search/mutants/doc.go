// Package mutants is "cartwheel mutants": it seeds each bug of the catalogue in the reference
// store, and checks that a run detects it.
package mutants
