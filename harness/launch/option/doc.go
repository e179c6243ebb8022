// Package option declares the flags that describe a run, each in one row of [Table].
//
// Everything else follows from the row: which commands take the flag, its place in their help, how
// its value reaches [cartwheel/harness/engine.Test], and how it appears in the command that
// repeats a run. To add a flag, add a row, and the field of the test that stores its value.
package option
