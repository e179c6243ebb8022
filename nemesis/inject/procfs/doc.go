// Package procfs finds and inspects the processes of a node on Linux, see proc(5). A process may
// exit at any time, so most functions return nothing for it, and no error.
package procfs
