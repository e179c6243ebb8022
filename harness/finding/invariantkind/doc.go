// Package invariantkind names the kinds of invariant violations of the reference store, which
// stored histories have.
package invariantkind
