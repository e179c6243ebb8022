// Package output decides whether a command may replace what is at a path. It may if nothing is
// there, if the file is empty, or if the content shows it to be earlier output of the same [Kind].
//
// A command checks before its long work, so that a refusal changes nothing. Files in a folder that
// the command has just made, with [NewFolder] or as a temporary folder, need no check.
//
// The checks guard against mistakes, not against a process that changes the path meanwhile.
package output
