// Package rpc has what both ends of a call need: connection settings, the conversion of messages
// to the types of the store, and errors. A client needs no more than this; package transport adds
// the services of a node.
//
// Only status.go maps errors to gRPC codes and back. A code does not show whether a write took
// effect, because gRPC uses the same codes for broken connections. The server therefore attaches a
// detail to each error that states whether the write definitely had no effect. Errors without this
// detail count as indefinite. Clients can test for the errors of package store with errors.Is and
// errors.As.
//
// All functions are safe for concurrent use.
package rpc
