// Package checkertest builds histories for tests of checkers: [History] parses short scripts, and
// [Simulate] runs a small store with a seeded [Bug].
package checkertest
