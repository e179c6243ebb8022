// Package progress shows runs while they happen, for the command and for test suites. [NewCallback]
// turns the runner's snapshots into text, and a [Display] puts text on a terminal or into a log.
package progress
