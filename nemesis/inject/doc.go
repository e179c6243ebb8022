// Package inject injects faults by running commands beside a node: partitions, packet faults, disk
// faults and clock skew. It does not know where nodes run.
//
// A backend supplies an [Opener], which starts a process beside one node: in its network namespace,
// with NET_ADMIN and NET_RAW, and with the tools of the host image (bash, iptables). A
// [Shell] keeps one bash open through it, because starting a process costs more than most commands.
//
// [Links] holds the active network faults of a cluster. It renders them as iptables rules in chains
// of our own, and replaces a node's chains with one atomic iptables-restore. Rules drop packets at
// the receiver and count them; the counters verify a fault. Delay, reordering and the like are
// passed to package shaper. On real hosts faults apply to IPv4 and IPv6. In containers they apply
// to IPv4, and link-local IPv6 is blocked from the start.
//
// Network faults use a packet filter rather than a proxy, because a proxy can corrupt the byte
// streams that it delays, and sees only the connections that are routed through it.
//
// An [Inspector] sends probes, and reads those counters and the listening sockets, without starting
// a process.
//
// A [Network] is all that a backend needs if each node has one address and the shaper can run
// through the node's shell, as on Kubernetes. Docker and SSH use Links directly.
//
// A [Clock] keeps the skew of one node alive through the shaper, see package vdso. A [Tracer]
// injects disk faults and holds threads through it, see package tracer.
//
// All types are safe for concurrent use.
package inject
