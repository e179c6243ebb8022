// Package compose turns a compose file into a private copy of its cluster, a [docker.Project].
//
// The file is read by compose-go, the library of Docker Compose. This package decides which
// services are nodes, which port and directory each uses, and what cannot work in a copy. Where
// the file leaves that open, a trial start shows what listens and where it writes. Nothing in the
// result refers to the user's containers, networks or volumes, and bind mounts become copies.
// docs/reference/COMPOSE.md has the rules.
//
// # What is inferred
//
// A service counts as a set-up container if another service awaits it with
// "service_completed_successfully", or if it exited during the trial start. The load also waits for
// any other service that might be doing set-up, until that service exits, listens on a port or is
// idle.
//
// The services get roles if some of those that would be nodes do not listen on the client port. The
// nodes are then these services, all services with the client port, and every server that a node
// depends on or names as "HOST:PORT". Services have the same role if their names differ only in a
// final number or letter, such as "volume1" and "volume2", or "db-a" and "db-b". The rules for
// ports and directories then apply to each role.
package compose
