// Package docker runs the nodes of a store as pods on a Docker Engine, or attaches to containers
// that already run there. It also builds the images. No other package talks to an engine.
//
// A pod has two containers. The host container owns the network namespace, with a fixed address,
// the published port and the packet filter rules, and idles until the cluster stops. The store
// container joins that namespace and runs only the store, as an ordinary user on a read-only root.
// So addresses and rules survive a restart of the store, and any image can be tested unmodified.
// Rules in the store's own container would silently disappear at each restart. A pod gets further
// containers on demand: a packet recorder, a keeper for a disk that can lose power, and sidecars
// that trace the store's processes, skew their clocks or report their failures.
//
// An [Attached] cluster consists of third-party containers. A sidecar container joins the network
// namespace of each, in place of the host container. A sidecar also marks its node as needing
// clean-up: [Clean] restores the node before it removes the sidecar.
//
// Faults come from package inject, which runs its commands in the host container or the sidecar.
// Starting a process through the engine is slow, so two processes stay there: a shell that writes
// the rules, and an inspector that sends probes and reads the rules' counters.
//
// Everything goes through the Engine API and ports published on the loopback address. The local
// machine is not changed, and an engine in a virtual machine works too.
//
// Every object has labels that name its run. Each run holds a file lock that the kernel releases
// when the process dies. [Clean] removes the objects of a run only with such a proof of its end,
// see [IsOrphaned], or if the user names the run.
//
// A [Cluster] is safe for concurrent use.
package docker
