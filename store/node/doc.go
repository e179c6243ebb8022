// Package node combines the parts of the store into one node. No other package does that.
//
// [Config] has everything that a node needs from outside: connections to its peers, a file system,
// wall time, monotonic time and random numbers. So the same code runs as a process on a real
// network, and in tests with many nodes in one process on virtual time.
//
// [Open] starts a node. [Node.Register] adds its services to a gRPC server. The first requests wait
// until the node has asked its peers about its disk, its cluster and the time. [Node.Close] stops
// it: the node refuses new calls, cancels those in flight, stores hints for writes that it could
// not deliver, waits for all goroutines, and closes the disk last.
package node
