// Package testmark has the two marks with which a test says that it is not for every run: it is slow,
// or it needs Docker. CONTRIBUTING.md says which command runs which tests.
package testmark
