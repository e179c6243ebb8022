// Package junit writes verdicts as JUnit XML for CI systems. Invalid is a failure and unknown is an
// error, so neither counts as a pass.
package junit
