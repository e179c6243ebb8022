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
//
// Without flags, the nodes are the largest group of containers that run the same image and listen
// on a port. The client port is a built-in store's usual port, or else the only port that the nodes
// publish, expose or listen on. The data directory is the only mount to which a node writes as it
// starts, or else the only one that looks like a data directory. If a flag names those of the first
// node, each other node gets the entry at the same position in its "ports" or "volumes".
//
// In the copy, services that share a volume also share its replacement, except for the data
// directory. Bind mounts, configs and secrets keep their file permissions, and belong to the
// container's user if that is not root. A health check controls "depends_on", and tells when a
// restarted node is ready, unless --ready is given or the image lacks its program. The fields
// read_only, tty, logging, labels, mac_address, stop_grace_period, blkio_config and storage_opt are
// ignored.
package compose
