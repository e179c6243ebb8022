// Package shaper degrades a pod's incoming links in user space, so it works on kernels without
// netem. It delays, reorders, duplicates and corrupts packets, and limits their rate.
//
// It runs in its own container, in the pod's network namespace. A packet filter rule sends packets
// from the affected peers to a queue (NFQUEUE). [Serve] reads them, decides what happens to each,
// and releases them when they are due. Unlike a proxy, it works on packets, so it handles every
// protocol and each direction separately. If it dies, the rule lets packets pass and [SendRequest]
// fails. Packet loss is left to the packet filter.
//
// Delayed packets stay in the kernel, which queues 8,192 of them and drops any more.
package shaper
