// Package manualtest compares the generated tables of the manual with the code that they mirror.
//
// "make golden" rewrites a table if the test has "Golden" in its name, and the test's package
// declares the flag -rewrite.
package manualtest
