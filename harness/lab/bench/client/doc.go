// Command client is a client program for the reference store, as docs/CLIENTS.md describes them.
// With it, "make bench-search" tests that store like any other: through its public API alone, and
// without the audits and the roles that only the reference store has.
package main
