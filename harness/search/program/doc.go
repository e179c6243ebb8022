// Package program builds the cartwheel command from a checkout, and runs it as a child process.
//
// The simulated store is part of the command. So a simulated run with a seeded bug needs a build of
// its own.
package program
