// Package suite has [Config], the settings with which a scenario or a Ginkgo spec describes its
// run.
//
// A Config holds the flags of "cartwheel test" as a flat struct, which is easier to write in Go
// than a test of package engine. [JobOf] turns it into what the same flags give on a command line.
package suite
