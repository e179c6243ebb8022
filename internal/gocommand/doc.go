// Package gocommand runs the go command so that a cancelled build leaves nothing behind. When the go
// command gets a signal, it neither ends its compilers and its linker, nor removes its work folder.
package gocommand
