// Package program runs the cartwheel command as a child process, and interprets its exit code.
package program
