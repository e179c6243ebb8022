// Package runflags binds the flags of package option to a [launch.Job], for all commands that take
// them and for command lines that are kept as text, such as those in target files.
package runflags
