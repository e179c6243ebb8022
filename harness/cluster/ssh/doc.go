// Package ssh injects faults into a store that runs on hosts which the user can log in to.
//
// It starts the user's ssh program, so their configuration, keys, jump hosts and host key checks
// apply. Each host has one connection. Its first session runs a guard (host.sh), which undoes all
// faults when its input ends or falls silent. Further sessions are the [inject.Opener] through
// which package inject writes rules, shapes packets and skews clocks. They refuse to start without
// the guard, so a lost connection is not reopened, and the run's next fault fails.
//
// Everything on a host runs as root, through sudo if needed. Scripts and their arguments travel on
// standard input: they do not depend on the login shell, and no process list shows them.
//
// A [Cluster] is safe for concurrent use.
package ssh
