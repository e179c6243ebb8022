// Package mechanical generates random mutants of the store: negated conditions, moved boundaries,
// changed constants, dropped calls and swapped arguments. All of them are compiled into one
// program, and an environment variable enables one. So a hundred mutants need one build.
//
// A [Trial] is a seed or a unit test. It first runs without a mutant, to record which sites it
// covers. A mutant is then tested only with the trials that cover it, since the others would not
// change.
package mechanical
