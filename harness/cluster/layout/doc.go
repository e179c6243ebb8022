// Package layout assigns the services of a store to roles, such as gateway and storage, and derives
// a [harness.Layout] from them. Compose files and attached containers share these rules. The
// package does no input or output.
//
// # Faults by role
//
// Faults of one node, a minority or a majority, and sequences such as "rotating", count within one
// random role. A minority or a majority needs a role of three nodes or more. Faults of all nodes,
// rolling restarts and upgrades hit every role that supports their kind.
//
// A partition's shape is drawn within one role, and each other node joins one of its sides. Only
// "isolate" chooses among all nodes, so it may cut a gateway off from all backends. Packet faults
// may affect the links of any node. Partitions from clients, and hooks, hit the roles that serve
// clients.
//
// Power loss, disk faults, and crashes and stalls at a system call hit the roles that hold data.
// Files are damaged in only one role, which keeps an intact majority.
package layout
