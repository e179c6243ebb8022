// Command client is a client program of the reference store: see docs/reference/CLIENT-PROTOCOL.md.
// With it, "make bench NAME=search" tests that store like any other: through its public API alone,
// and without the audits that only the reference store has.
//
// With arguments it runs in a node's container, which has no shell, as the commands of
// reference.yaml. Package public has the code that it shares with a simulation of that file.
package main
