// Package scaffold writes the files with which a user begins: a target file, a client and a nightly
// workflow. They are embedded, so it needs no checkout. It never overwrites a file.
package scaffold
