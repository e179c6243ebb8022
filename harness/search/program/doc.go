// Package program identifies a build of the cartwheel command, and runs one as a child process.
package program
