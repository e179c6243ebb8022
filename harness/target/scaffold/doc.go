// Package scaffold writes the files with which a user begins: a target file, a client and a nightly
// workflow. The target file has what the project states in its compose files, Dockerfiles and
// programs, and marks every other value as a guess. The package runs nothing of the project, needs
// no checkout, and never overwrites a file.
package scaffold
