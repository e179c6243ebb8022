// Package hold keeps a killed container dead. Kubernetes would start it again at once, and has no
// way to be told otherwise without a change of its manifest.
//
// The kernel reports the end of a traced process to its tracer first, and to its parent only after
// the tracer has taken note or has ended (ptrace(2), "Real parent"). So a tracer that never takes
// note leaves a zombie: its memory, files and sockets are gone, but the container runtime does not
// know. If the tracer dies, Kubernetes goes on by itself.
package hold
