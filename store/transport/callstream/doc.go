// Package callstream sends many unary gRPC calls between two nodes over one stream. Calls that
// begin or end at about the same time share messages, system calls and wake-ups. Without this, a
// call costs both nodes more than the work that it asks for.
//
// A [Client] wraps a connection. While one batch of calls is being sent, it collects the next.
// Answers return in the same way. A [Server] passes each call to its registered handler, through
// the same interceptors as an ordinary call, with its deadline, cancellation, headers and error
// details.
//
// The stream is optional. A call is sent as an ordinary one if there is no stream (older nodes
// have none), if it is large, if too many calls are in flight, or if the stream broke before the
// call was sent. If the stream breaks later, the call fails with UNAVAILABLE, as on any broken
// connection: it may have taken effect. All types are safe for concurrent use.
package callstream
