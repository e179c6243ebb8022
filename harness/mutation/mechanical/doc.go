// Package mechanical plants bugs in the store that nobody has chosen: negated conditions, moved
// boundaries, changed constants, dropped calls and swapped arguments. All of them are in one
// program, where a variable of the environment switches one on. So a hundred of them need one
// build.
//
// A [Trial] is a seed or a unit test. It first runs without a bug, to see which sites it reaches.
// A bug then meets only the trials that reach it: the others would run as they did before.
package mechanical
