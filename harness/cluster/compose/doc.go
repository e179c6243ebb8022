// Package compose turns a compose file into a private copy of its cluster, a [docker.Project].
//
// The file is read by compose-go, the library of Docker Compose. This package decides which
// services are nodes, which port and directory each uses, and what cannot work in a copy. Where
// the file leaves that open, a trial start shows what listens and where it writes. Nothing in the
// result refers to the user's containers, networks or volumes, and bind mounts become copies.
// docs/reference/COMPOSE.md has the rules.
package compose
