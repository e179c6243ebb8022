// Package reach measures the statement coverage of the store in a randomized search, and records
// which seed reached each statement first. No checker can find a bug in code that never runs.
//
// Workers are built with [BuildFlags] and call [Save] after each seed. The search adds what they
// saved to a [Map]. Go's own coverage does the counting (https://go.dev/doc/build-cover).
package reach
