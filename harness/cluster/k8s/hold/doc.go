// Package hold keeps a killed container from restarting. Kubernetes would restart it immediately,
// and that cannot be disabled without changing its manifest.
//
// The kernel reports the exit of a traced process to its tracer first, and to its parent only
// after the tracer has reaped it or has exited (ptrace(2), "Real parent"). So a tracer that never
// reaps leaves a zombie: its memory, files and sockets are gone, but the container runtime does
// not notice. If the tracer dies, Kubernetes restarts the container as usual.
package hold
